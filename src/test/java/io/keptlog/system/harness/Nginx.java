// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.dev.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/** A real nginx with the configuration of docs/proxy.md, in which only ports and files are replaced. It also listens on a port without TLS. */
public final class Nginx implements AutoCloseable {
    private static final Path PROGRAM = Path.of("/usr/sbin/nginx");
    /** One process, which can be killed, and nothing outside of its directory. */
    private static final String AROUND = """
            daemon off;
            master_process off;
            pid nginx.pid;
            error_log stderr warn;
            events {}
            http {
                access_log default.log;
                client_body_temp_path body;
                proxy_temp_path proxy;
                fastcgi_temp_path fastcgi;
                uwsgi_temp_path uwsgi;
                scgi_temp_path scgi;
                include keptlog.conf;
            }
            """;

    private final Path directory;
    private final int port = FreePorts.next();
    private final int tlsPort = FreePorts.next();
    private final Background process;

    /** @param change what the document tells its reader to change */
    public Nginx(Path directory, int serverPort, UnaryOperator<String> change) throws IOException {
        requireInstalled();
        this.directory = Files.createDirectories(directory);
        String block = Pattern.compile("```nginx\n(.*?)```", Pattern.DOTALL)
                .matcher(Files.readString(Path.of("docs/proxy.md")))
                .results()
                .findFirst()
                .orElseThrow()
                .group(1);
        assertThat(block).contains("listen 443 ssl;", "127.0.0.1:3000");
        Files.writeString(directory.resolve("nginx.conf"), AROUND);
        Files.writeString(
                directory.resolve("keptlog.conf"),
                change.apply(block)
                        .replace("127.0.0.1:3000", "127.0.0.1:" + serverPort)
                        .replace(
                                "listen 443 ssl;",
                                "listen 127.0.0.1:" + tlsPort + " ssl; listen 127.0.0.1:" + port + ";")
                        .replace("/etc/keptlog/", directory + "/")
                        .replace("/var/log/nginx/", directory + "/"));
        Shell.run(
                ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -addext subjectAltName=IP:127.0.0.1"
                                + " -keyout " + directory.resolve("tls.key") + " -out " + certificate())
                        .split(" "));
        process = Background.start(
                new ProcessBuilder(PROGRAM.toString(), "-p", directory.toString(), "-c", "nginx.conf", "-e", "stderr"),
                directory.resolve("error.log"));
        // It writes this file when it listens.
        process.await("nginx to listen", () -> Files.exists(directory.resolve("nginx.pid")));
    }

    /** Skips the test otherwise. */
    public static void requireInstalled() {
        assumeTrue(Files.isExecutable(PROGRAM) && Shell.has("openssl"), "needs the packages nginx and openssl");
    }

    public int port() {
        return port;
    }

    public String url() {
        return "http://127.0.0.1:" + port;
    }

    public String tlsUrl() {
        return "https://127.0.0.1:" + tlsPort;
    }

    public Path certificate() {
        return directory.resolve("tls.crt");
    }

    /** The access logs and the error log. */
    public String logs() throws IOException {
        return Files.readString(directory.resolve("keptlog.log"))
                + Files.readString(directory.resolve("default.log"))
                + process.output();
    }

    @Override
    public void close() {
        process.close();
    }
}
