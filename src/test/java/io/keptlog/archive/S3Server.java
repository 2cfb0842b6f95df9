// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Shell;
import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.Assumptions;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/** MinIO or Garage on 127.0.0.1, with one bucket. The programs are in target/s3/bin, where .ci/run puts them, or on the PATH. */
public final class S3Server implements AutoCloseable {
    static final String BUCKET = "archives";

    /** In the form that Garage demands. */
    private static final String KEY = "GK" + "1".repeat(24);

    private static final String SECRET = "2".repeat(64);
    private static final Duration START = Duration.ofMinutes(2);

    /** The SDK finds these first, and never asks for the machine's role. */
    private static final Map<String, String> PROPERTIES =
            Map.of("aws.accessKeyId", KEY, "aws.secretAccessKey", SECRET, "aws.disableEc2Metadata", "true");

    final int port;
    private final Process process;

    private S3Server(int port, ProcessBuilder builder, Path directory) throws IOException {
        this.port = port;
        PROPERTIES.forEach(System::setProperty);
        this.process = builder.redirectErrorStream(true)
                .redirectOutput(directory.resolve("server.log").toFile())
                .start();
    }

    private static String program(String name) {
        Optional<Path> found = Stream.of(
                        ("target/s3/bin" + File.pathSeparator + System.getenv("PATH")).split(File.pathSeparator))
                .map(directory -> Path.of(directory, name).toAbsolutePath())
                .filter(Files::isExecutable)
                .findFirst();
        Assumptions.assumeTrue(found.isPresent(), name + " is not installed");
        return found.get().toString();
    }

    public static S3Server minio(Path directory) throws IOException {
        try {
            return startMinio(directory);
        } catch (ConditionTimeoutException e) {
            // Another process may have taken the port since it was found free.
            System.err.println("MinIO has not started, and gets another port:\n"
                    + Files.readString(directory.resolve("server.log")));
            return startMinio(directory);
        }
    }

    private static S3Server startMinio(Path directory) throws IOException {
        int port = FreePorts.next();
        var builder = new ProcessBuilder(
                program("minio"),
                "server",
                "--quiet",
                "--certs-dir",
                directory.resolve("certs").toString(),
                "--address",
                "127.0.0.1:" + port,
                directory.resolve("data").toString());
        builder.environment()
                .putAll(Map.of(
                        "MINIO_ROOT_USER",
                        KEY,
                        "MINIO_ROOT_PASSWORD",
                        SECRET,
                        "MINIO_BROWSER",
                        "off",
                        "MINIO_UPDATE",
                        "off"));
        var server = new S3Server(port, builder, directory);
        return server.once(() -> {
            try (S3Client client = S3Client.builder()
                    .httpClientBuilder(UrlConnectionHttpClient.builder())
                    .region(Region.US_EAST_1)
                    .forcePathStyle(true)
                    .credentialsProvider(StaticCredentialsProvider.create(AwsBasicCredentials.create(KEY, SECRET)))
                    .endpointOverride(URI.create("http://127.0.0.1:" + port))
                    .build()) {
                Await.until(
                        "MinIO has a bucket",
                        START,
                        () -> client.createBucket(create -> create.bucket(BUCKET)) != null);
            }
        });
    }

    static S3Server garage(Path directory) throws IOException {
        int port = FreePorts.next();
        int rpc = FreePorts.next();
        String config = Files.writeString(
                        directory.resolve("garage.toml"), """
                metadata_dir = "%s/meta"
                data_dir = "%s/data"
                db_engine = "sqlite"
                replication_factor = 1
                rpc_bind_addr = "127.0.0.1:%d"
                rpc_public_addr = "127.0.0.1:%d"
                rpc_secret = "%s"
                [s3_api]
                s3_region = "us-east-1"
                api_bind_addr = "127.0.0.1:%d"
                """.formatted(directory, directory, rpc, rpc, SECRET, port))
                .toString();
        String garage = program("garage");
        Function<String, Shell.Outcome> run = words -> Shell.tryRun(
                new ProcessBuilder(Stream.concat(Stream.of(garage, "-c", config), Stream.of(words.split(" ")))
                        .toList()));
        var server = new S3Server(port, new ProcessBuilder(garage, "-c", config, "server"), directory);
        return server.once(() -> {
            Await.until("Garage answers", START, () -> run.apply("status").exitCode() == 0);
            String node = run.apply("node id -q").output().strip().replaceFirst("(?s)@.*", "");
            for (String command : List.of(
                    "layout assign -z here -c 1G " + node,
                    "layout apply --version 1",
                    "bucket create " + BUCKET,
                    "key import --yes " + KEY + " " + SECRET,
                    "bucket allow --read --write --key " + KEY + " " + BUCKET)) {
                Shell.Outcome outcome = run.apply(command);
                assertThat(outcome.exitCode()).as(outcome.output()).isZero();
            }
        });
    }

    private S3Server once(Runnable setUp) {
        try {
            setUp.run();
            return this;
        } catch (RuntimeException | Error e) {
            close();
            throw e;
        }
    }

    static ArchiveUrl url(int port, String prefix) {
        return ArchiveUrl.parse(urlText(port, prefix));
    }

    private static String urlText(int port, String prefix) {
        return "s3://" + BUCKET + "/" + prefix + "?region=us-east-1&endpoint=http://127.0.0.1:" + port;
    }

    /** The archive's URL as a setting or an option takes it. */
    public String urlText(String prefix) {
        return urlText(port, prefix);
    }

    /** The variables with which another process uses the bucket, and never asks for the machine's role. */
    public static Map<String, String> environment() {
        return Map.of("AWS_ACCESS_KEY_ID", KEY, "AWS_SECRET_ACCESS_KEY", SECRET, "AWS_EC2_METADATA_DISABLED", "true");
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
        System.clearProperty("aws.accessKeyId");
        System.clearProperty("aws.secretAccessKey");
    }
}
