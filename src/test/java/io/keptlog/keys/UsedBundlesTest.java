// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.service.status.Certificates;
import io.keptlog.system.harness.TestAuthority;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.ssl.PemSslBundleProperties;
import org.springframework.boot.autoconfigure.ssl.PropertiesSslBundle;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.MapConfigurationPropertySource;
import org.springframework.boot.ssl.DefaultSslBundleRegistry;
import org.springframework.boot.ssl.SslBundle;

class UsedBundlesTest {
    private final Instant start = Instant.now().truncatedTo(ChronoUnit.SECONDS);
    private Instant now = start;
    private final Certificates certificates = new Certificates(() -> now);
    private final DefaultSslBundleRegistry bundles = new DefaultSslBundleRegistry();

    @TempDir
    Path directory;

    private Instant day(int number) {
        return start.plus(Duration.ofDays(number));
    }

    private SslBundle issue(TestAuthority signer, int lastDay, TestAuthority... trusted) throws Exception {
        signer.issue(directory, day(lastDay));
        var pem = new PemSslBundleProperties();
        pem.getKeystore().setCertificate(Files.readString(directory.resolve("tls.crt")));
        pem.getKeystore().setPrivateKey(Files.readString(directory.resolve("tls.key")));
        pem.getTruststore()
                .setCertificate(Stream.of(trusted).map(TestAuthority::pem).collect(Collectors.joining()));
        return PropertiesSslBundle.get(pem);
    }

    private void follow(Map<String, Object> settings) {
        new UsedBundles(bundles, certificates).followAll(new Binder(new MapConfigurationPropertySource(settings)));
    }

    private List<String> findings() {
        return certificates.findings().stream()
                .map(one -> one.reason().wireName() + ": " + one.text())
                .toList();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "server.ssl.bundle",
                "management.server.ssl.bundle",
                "keptlog.cluster.ssl-bundle",
                "keptlog.cluster.peer-ssl-bundle",
                "keptlog.cluster.bookie-ssl-bundle"
            })
    void aCertificateIsAnnouncedUntilItIsRenewed(String setting) throws Exception {
        var authority = new TestAuthority("ours", day(900));
        bundles.registerBundle("used", issue(authority, 31, authority));
        bundles.registerBundle("unused", issue(authority, -1, authority));
        follow(Map.of(setting, "used"));
        assertThat(findings()).isEmpty();
        assertThat(certificates.timeLeft(Certificates.Kind.CERTIFICATE)).contains(Duration.ofDays(31));

        now = day(2);
        assertThat(findings()).singleElement().asString().contains("certificate_expires", "expires at " + day(31));
        assertThat(certificates.whyInvalid(UsedBundles.OF_CLUSTER)).isEmpty();
        now = day(32);
        assertThat(findings()).singleElement().asString().contains("certificate_invalid", "expired at " + day(31));
        assertThat(certificates.whyInvalid(UsedBundles.OF_CLUSTER)).hasSize(setting.contains("cluster") ? 1 : 0);

        bundles.updateBundle("used", issue(authority, 400, authority));
        assertThat(findings()).isEmpty();
    }

    @Test
    void aCertificateWithoutABundleIsAnnouncedInTheLastQuarterOfAShortLife() throws Exception {
        new TestAuthority("ours", day(900)).issue(directory, day(-357));
        follow(Map.of(
                "server.ssl.certificate",
                directory.resolve("tls.crt").toString(),
                "server.ssl.certificate-private-key",
                directory.resolve("tls.key").toString()));
        now = day(-366);
        assertThat(findings()).singleElement().asString().contains("is not valid before");
        now = day(-360);
        assertThat(findings()).isEmpty();
        now = day(-358);
        assertThat(findings()).singleElement().asString().contains("CN=localhost of server.ssl expires at");
    }

    @Test
    void anAuthorityCountsWhileItHasSignedTheCertificate() throws Exception {
        var old = new TestAuthority("ours", day(5));
        var next = new TestAuthority("ours", day(900));
        bundles.registerBundle("nodes", issue(old, 400, old, next));
        follow(Map.of("keptlog.cluster.ssl-bundle", "nodes"));
        assertThat(findings()).singleElement().asString().contains("The authority CN=ours", "expires at " + day(5));

        bundles.updateBundle("nodes", issue(next, 400, old, next));
        assertThat(findings()).isEmpty();
        assertThat(certificates.timeLeft(Certificates.Kind.AUTHORITY)).contains(Duration.ofDays(900));

        bundles.updateBundle("nodes", issue(old, 400, next));
        assertThat(findings()).singleElement().asString().contains("certificate_invalid", "has no authority");
    }
}
