// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.TestAuthority;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** The PEM files of a run. All servers share one certificate, which one of two authorities has signed. For one thread. */
final class Certificates {
    static final Duration VALIDITY = Duration.ofDays(365);

    private final Path directory;
    private final List<String> hosts;
    private final List<TestAuthority> authorities = new ArrayList<>();
    private String current = "";

    /** @param hosts the names and addresses of all servers */
    Certificates(Path directory, List<String> hosts) {
        this.directory = directory;
        this.hosts = hosts;
        try {
            authorities.add(new TestAuthority("first", Instant.now().plus(VALIDITY)));
            authorities.add(new TestAuthority("second", Instant.now().plus(VALIDITY)));
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
        replace(
                bothAuthorities(),
                authorities.getFirst().pem() + authorities.getLast().pem());
        publishAuthority();
        renew(VALIDITY);
    }

    /** For the servers and the test's own clients. */
    Path bothAuthorities() {
        return directory.resolve("authorities.pem");
    }

    /** For the workers. */
    Path publishedAuthority() {
        return directory.resolve("authority.pem");
    }

    /** One file has the certificate and its key, so that they change together. */
    private Path serverFile() {
        return directory.resolve("server.pem");
    }

    /** The settings that define an SSL bundle. */
    List<String> bundle(String name) {
        String prefix = "--spring.ssl.bundle.pem." + name;
        return List.of(
                prefix + ".keystore.certificate=" + serverFile(),
                prefix + ".keystore.private-key=" + serverFile(),
                prefix + ".truststore.certificate=" + bothAuthorities());
    }

    void renew(Duration validFor) {
        try {
            String pem = authorities.getFirst().issue(hosts, Instant.now().plus(validFor));
            replace(serverFile(), pem);
            current = pem.substring(0, pem.indexOf("-----END"));
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    void changeAuthority() {
        Collections.reverse(authorities);
        renew(VALIDITY);
    }

    void publishAuthority() {
        replace(publishedAuthority(), authorities.getFirst().pem());
    }

    /** Whether a new connection gets the newest certificate. */
    boolean isPresentedAt(String url) {
        return Shell.tryRun(
                        "sh",
                        "-c",
                        "timeout 20 openssl s_client -connect \"$0\" < /dev/null",
                        url.replace("https://", ""))
                .output()
                .replaceAll("\\s", "")
                .contains(current.replaceAll("\\s", ""));
    }

    /** No reader sees half of the file. */
    static void replace(Path file, String text) {
        try {
            Path next = Files.writeString(file.resolveSibling(file.getFileName() + ".next"), text);
            Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
