// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.jar.Attributes;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.core.io.ClassPathResource;
import org.springframework.util.Assert;
import org.springframework.util.FileSystemUtils;

/** A server in a child process, on a free port of the loopback address. Its data and its log are in a temporary directory, which closing deletes. */
final class ServerProcess implements AutoCloseable {
    static final String USERNAME = "test";

    private static final Log LOG = LogFactory.getLog(ServerProcess.class);
    private static final Duration START_MAX = Duration.ofMinutes(3);
    private static final Duration STOP_MAX = Duration.ofSeconds(30);
    private static final int CHECK_EVERY_MILLIS = 100;
    private static final int REPLY_MAX_MILLIS = 5_000;
    private static final int LOG_SHOWN_CHARS = 4_000;
    private static final Pattern PORT = Pattern.compile("Tomcat started on port (\\d+) ");
    /** Variables that are meant for the application, or for a real server. */
    private static final Pattern FOREIGN = Pattern.compile(
            "(?i)(KEPTLOG|IGGY|SPRING|SERVER|MANAGEMENT|LOGGING)[_.].*|JAVA_TOOL_OPTIONS|JDK_JAVA_OPTIONS|_JAVA_OPTIONS");

    private final String password = UUID.randomUUID().toString();
    private final Path directory;
    private final Path log;
    private final Process process;
    private String url = "";

    private ServerProcess(Path javaHome, Path jar, List<String> properties) throws IOException {
        String mainClass = mainClass(jar);
        List<String> arguments = arguments(properties);
        directory = Files.createTempDirectory("keptlog-test-");
        log = directory.resolve("server.log");
        List<String> command = new ArrayList<>(List.of(
                javaHome.resolve("bin/java").toString(),
                "-Xmx512m",
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "--enable-native-access=ALL-UNNAMED",
                // Settings beside the jar are those of a real server.
                "-Dio.keptlog.jar=",
                "-cp",
                copyLauncher(directory.resolve("launcher")) + File.pathSeparator + jar,
                ServerLauncher.class.getName(),
                mainClass));
        command.addAll(arguments);
        var builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile());
        builder.environment().keySet().removeIf(FOREIGN.asMatchPredicate());
        builder.environment().putAll(Map.of("KEPTLOG_ROOT_USERNAME", USERNAME, "KEPTLOG_ROOT_PASSWORD", password));
        process = builder.start();
    }

    /** Returns when the server accepts writes. */
    static ServerProcess start(Path javaHome, Path jar, List<String> properties) {
        try {
            var server = new ServerProcess(javaHome, jar, properties);
            try {
                server.awaitReady();
            } catch (IOException | InterruptedException | RuntimeException e) {
                server.close();
                throw e;
            }
            LOG.info("Keptlog has started: url=" + server.url + " pid=" + server.process.pid() + " log=" + server.log);
            return server;
        } catch (IOException e) {
            throw new UncheckedIOException("Keptlog could not be started from " + jar + ": " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("Interrupted while Keptlog was starting.", e);
        }
    }

    private static String mainClass(Path jar) throws IOException {
        try (var file = new JarFile(jar.toFile())) {
            Manifest manifest = file.getManifest();
            String name = manifest == null ? null : manifest.getMainAttributes().getValue(Attributes.Name.MAIN_CLASS);
            if (name == null) {
                throw new IOException("it has no main class, so it is not the server's jar.");
            }
            return name;
        }
    }

    private static List<String> arguments(List<String> properties) {
        Map<String, String> settings =
                new LinkedHashMap<>(Map.of("server.port", "0", "keptlog.allow-volatile-disk", "true"));
        for (String property : properties) {
            String[] parts = property.split("=", 2);
            Assert.isTrue(
                    parts.length == 2, "Each of serverProperties must look like name=value, not " + property + ".");
            settings.put(parts[0].strip().replaceFirst("^--", ""), parts[1].strip());
        }
        settings.put("logging.level.org.springframework.boot.tomcat.TomcatWebServer", "info");
        return settings.entrySet().stream()
                .map(setting -> "--" + setting.getKey() + "=" + setting.getValue())
                .toList();
    }

    /** The starter's own jar on the server's class path would configure the server as a client. */
    private static Path copyLauncher(Path classes) throws IOException {
        String name = ServerLauncher.class.getName().replace('.', '/') + ".class";
        Files.createDirectories(classes.resolve(name).getParent());
        try (InputStream bytes = new ClassPathResource(name, ServerLauncher.class.getClassLoader()).getInputStream()) {
            Files.copy(bytes, classes.resolve(name));
        }
        return classes;
    }

    private void awaitReady() throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        String state = "It has not opened its port.";
        while (System.nanoTime() - startNanos < START_MAX.toNanos()) {
            if (process.waitFor(CHECK_EVERY_MILLIS, TimeUnit.MILLISECONDS)) {
                throw new IOException("it exited with code " + process.exitValue() + ".\n" + logEnd());
            }
            Matcher port = PORT.matcher(output());
            if (port.find()) {
                url = "http://127.0.0.1:" + port.group(1);
                try {
                    int status = readiness();
                    if (status == HttpURLConnection.HTTP_OK) {
                        return;
                    }
                    state = "Its readiness probe answers " + status + ".";
                } catch (IOException e) {
                    state = "Its readiness probe fails with " + e + ".";
                }
            }
        }
        throw new IOException("it was not ready after " + START_MAX.toSeconds() + " s. " + state + "\n" + logEnd());
    }

    private int readiness() throws IOException {
        var probe = (HttpURLConnection)
                URI.create(url + "/actuator/health/readiness").toURL().openConnection(Proxy.NO_PROXY);
        probe.setConnectTimeout(REPLY_MAX_MILLIS);
        probe.setReadTimeout(REPLY_MAX_MILLIS);
        try {
            return probe.getResponseCode();
        } finally {
            probe.disconnect();
        }
    }

    private String output() throws IOException {
        return new String(Files.readAllBytes(log), UTF_8);
    }

    private String logEnd() throws IOException {
        String output = output();
        return output.substring(Math.max(0, output.length() - LOG_SHOWN_CHARS));
    }

    String url() {
        return url;
    }

    String password() {
        return password;
    }

    /** Kills the server, because nobody needs its data any more. */
    @Override
    public void close() throws IOException {
        process.destroyForcibly()
                .onExit()
                .orTimeout(STOP_MAX.toSeconds(), TimeUnit.SECONDS)
                .join();
        FileSystemUtils.deleteRecursively(directory);
    }
}
