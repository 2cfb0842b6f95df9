// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.Date;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.Extensions;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;
import org.bouncycastle.util.IPAddress;

/** A certificate authority whose certificates end at a chosen second. They are valid for 127.0.0.1 and localhost, and began a year ago. */
public final class TestAuthority {
    private static final AlgorithmIdentifier SIGNATURE = new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);

    private final KeyPair keys = newKeys();
    private final String name;
    private final String certificate;

    public TestAuthority(String name, Instant end) throws GeneralSecurityException, IOException {
        this.name = name;
        this.certificate =
                sign(name, keys, end, Extension.create(Extension.basicConstraints, true, new BasicConstraints(true)));
    }

    public String pem() {
        return certificate;
    }

    /** Writes tls.crt, tls.key and ca.crt. */
    public void issue(Path directory, Instant end) throws GeneralSecurityException, IOException {
        KeyPair own = newKeys();
        Files.writeString(directory.resolve("tls.crt"), sign(own, List.of("localhost", "127.0.0.1"), end));
        Files.writeString(
                directory.resolve("tls.key"),
                encode("PRIVATE KEY", own.getPrivate().getEncoded()));
        Files.writeString(directory.resolve("ca.crt"), certificate);
    }

    /** Returns a certificate for other names and addresses, followed by its key. */
    public String issue(List<String> hosts, Instant end) throws GeneralSecurityException, IOException {
        KeyPair own = newKeys();
        return sign(own, hosts, end) + encode("PRIVATE KEY", own.getPrivate().getEncoded());
    }

    private static KeyPair newKeys() throws GeneralSecurityException {
        var generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(256);
        return generator.generateKeyPair();
    }

    private String sign(KeyPair of, List<String> hosts, Instant end) throws GeneralSecurityException, IOException {
        var names = new GeneralNames(hosts.stream()
                .map(host ->
                        new GeneralName(IPAddress.isValid(host) ? GeneralName.iPAddress : GeneralName.dNSName, host))
                .toArray(GeneralName[]::new));
        return sign(hosts.getFirst(), of, end, Extension.create(Extension.subjectAlternativeName, false, names));
    }

    private String sign(String subject, KeyPair of, Instant end, Extension extension)
            throws GeneralSecurityException, IOException {
        var fields = new V3TBSCertificateGenerator();
        fields.setSerialNumber(new ASN1Integer(ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE)));
        fields.setSignature(SIGNATURE);
        fields.setIssuer(new X500Name("CN=" + name));
        fields.setSubject(new X500Name("CN=" + subject));
        fields.setStartDate(new Time(Date.from(Instant.now().minus(Duration.ofDays(365)))));
        fields.setEndDate(new Time(Date.from(end)));
        fields.setSubjectPublicKeyInfo(
                SubjectPublicKeyInfo.getInstance(of.getPublic().getEncoded()));
        fields.setExtensions(new Extensions(extension));
        var unsigned = fields.generateTBSCertificate();
        var signer = Signature.getInstance("SHA256withECDSA");
        signer.initSign(keys.getPrivate());
        signer.update(unsigned.getEncoded());
        return encode(
                "CERTIFICATE",
                new DERSequence(new ASN1Encodable[] {unsigned, SIGNATURE, new DERBitString(signer.sign())})
                        .getEncoded());
    }

    private static String encode(String kind, byte[] bytes) {
        return "-----BEGIN " + kind + "-----\n" + Base64.getMimeEncoder().encodeToString(bytes) + "\n-----END " + kind
                + "-----\n";
    }
}
