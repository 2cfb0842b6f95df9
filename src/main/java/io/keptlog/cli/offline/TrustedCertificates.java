// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.offline;

import io.keptlog.cli.terminal.Misuse;
import io.keptlog.domain.SavedText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import javax.net.ssl.SSLContext;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.pem.PemSslStoreBundle;
import org.springframework.boot.ssl.pem.PemSslStoreDetails;

/** A class of its own, because the help of all commands is printed from a jar without Spring. */
public final class TrustedCertificates {
    private TrustedCertificates() {}

    /** @param option names the file in an error */
    public static SSLContext read(String option, Path certificates) throws IOException {
        byte[] saved = Files.readAllBytes(certificates);
        var trusted = PemSslStoreDetails.forCertificates(SavedText.decode(saved)
                .orElseThrow(() ->
                        new Misuse(option + " needs a PEM file, and " + certificates + " " + SavedText.UNREADABLE)));
        try {
            return SslBundle.of(new PemSslStoreBundle(null, trusted)).createSslContext();
        } catch (RuntimeException e) {
            throw new Misuse(option + " needs a PEM file with certificates, and " + certificates + " is not one.");
        }
    }
}
