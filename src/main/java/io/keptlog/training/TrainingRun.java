// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import io.keptlog.Keptlog;
import io.keptlog.access.RootUser;
import io.keptlog.cli.Commands;
import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.bookies.DiskReserve;
import io.keptlog.cluster.dev.NodePorts;
import io.keptlog.settings.OpenFileLimit;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.http.HttpHeaders;
import org.springframework.util.FileSystemUtils;

/**
 * Uses one server and three nodes as applications do, so that the JVM that runs this can store what it has learned in an ahead-of-time cache: the
 * loaded classes, and the profiles of their methods. With this cache, a server starts sooner and reaches its speed sooner.
 *
 * <pre>java @jvm.options -XX:AOTCacheOutput=keptlog.aot -cp keptlog.jar io.keptlog.training.TrainingRun [SECONDS [single]]</pre>
 *
 * <p>Each load lasts for about SECONDS, 10 by default. With {@code single}, there is no cluster. For a cache that other machines will use, add the
 * options that {@code src/packaging/assemble} calls portable.
 *
 * <p>The run must fit into 1,024 open files, because buildah allows no more for a step of the image's build.
 */
final class TrainingRun {
    private static final String HOST = "127.0.0.1";
    private static final String PASSWORD = RootUser.randomPassword();
    private static final String BASIC = "Basic " + HttpHeaders.encodeBasicAuth("root", PASSWORD, null);
    private static final int NODES = 3;
    private static final long WRITTEN_MAX_BYTES = 1L << 30;
    private static final int WAIT_MAX_MINUTES = 10;
    private static final Executor OWN_THREAD = task -> Thread.ofPlatform().start(task);

    private final Path directory;
    private final Duration length;
    private final TrainingIssuer issuer;

    private TrainingRun(Path directory, Duration length) throws Exception {
        this.length = length;
        this.directory = directory;
        this.issuer = new TrainingIssuer(directory);
    }

    static void main(String[] arguments) throws Exception {
        Keptlog.prepareVirtualThreads();
        // By default, each of Netty's groups has two event loops for each core, and each loop has two or three open
        // files.
        System.setProperty("io.netty.eventLoopThreads", "4");
        Path directory = Files.createTempDirectory("keptlog-training-");
        try {
            var run = new TrainingRun(
                    directory, Duration.ofSeconds(arguments.length > 0 ? Long.parseLong(arguments[0]) : 10));
            var _ = Commands.run("--version");
            run.singleServer();
            if (!List.of(arguments).contains("single")) {
                run.cluster();
            }
        } catch (Exception e) {
            // Threads of the cluster may still run.
            LoggerFactory.getLogger(TrainingRun.class).error("The training has failed.", e);
            System.exit(1);
        }
        if (!FileSystemUtils.deleteRecursively(directory.toFile())) {
            LoggerFactory.getLogger(TrainingRun.class).warn("{} could not be deleted.", directory);
        }
        System.exit(0);
    }

    private void singleServer() throws Exception {
        try (var server = start("single")) {
            load(List.of(server), length.dividedBy(2)).run(length.dividedBy(2));
        }
        // A start with data needs other classes than the first one.
        start("single").close();
    }

    private void cluster() throws Exception {
        long needed = DiskReserve.of(directory.toFile().getTotalSpace()).sendsBytes() + WRITTEN_MAX_BYTES;
        if (directory.toFile().getUsableSpace() < needed) {
            LoggerFactory.getLogger(TrainingRun.class)
                    .warn(
                            "Nodes are not trained, and will start more slowly, because {} has less than {} MiB free.",
                            directory,
                            needed >> 20);
            return;
        }
        var names = new ArrayList<String>();
        while (names.size() < NODES) {
            names.add(HOST + ":" + NodePorts.next());
        }
        String secret = UUID.randomUUID().toString();
        List<ConfigurableApplicationContext> nodes = await(
                names.stream().map(name -> launchNode(name, names, secret)).toList());

        MessageTraining messages = load(nodes, length.multipliedBy(4));
        // Under load, as in a real stop.
        var moved = CompletableFuture.runAsync(nodes.getLast().getBean(BookKeeperStore.class)::handOver, OWN_THREAD);
        messages.run(length.dividedBy(5));
        var _ = await(List.of(moved));
        var _ = await(nodes.stream()
                .map(node -> CompletableFuture.runAsync(node::close, OWN_THREAD))
                .toList());
    }

    /** Ends at the first failure, because the other nodes may wait for the failed one. */
    private static <T> List<T> await(List<CompletableFuture<T>> tasks) {
        var all = CompletableFuture.allOf(tasks.toArray(CompletableFuture[]::new));
        for (CompletableFuture<T> task : tasks) {
            var _ = task.handle((result, failure) -> failure != null && all.completeExceptionally(failure));
        }
        all.orTimeout(WAIT_MAX_MINUTES, TimeUnit.MINUTES).join();
        return tasks.stream().map(CompletableFuture::join).toList();
    }

    /** Returns when the node has set up the JVM's logging, which fails if two applications do it at once. */
    private CompletableFuture<ConfigurableApplicationContext> launchNode(
            String name, List<String> names, String secret) {
        var hasLogging = new CompletableFuture<Boolean>();
        SpringApplication node = Keptlog.application();
        var openFiles = new OpenFileLimit(OpenFileLimit.ofProcess().max() / NODES);
        node.addInitializers(context -> context.getBeanFactory().registerSingleton("openFileLimit", openFiles));
        node.addInitializers(context -> hasLogging.complete(true));
        String[] arguments = arguments(
                "node-" + names.indexOf(name),
                "--keptlog.cluster.node=" + name,
                "--keptlog.cluster.nodes=" + String.join(",", names),
                "--keptlog.cluster.secret=" + secret,
                // All nodes and clients share one slow JVM.
                "--keptlog.cluster.session-timeout=30s");
        var started = CompletableFuture.supplyAsync(() -> node.run(arguments), OWN_THREAD);
        var _ = await(List.of(CompletableFuture.anyOf(hasLogging, started)));
        return started;
    }

    private ConfigurableApplicationContext start(String name) {
        return Keptlog.application().run(arguments(name));
    }

    private String[] arguments(String name, String... settings) {
        var all = new ArrayList<>(List.of(settings));
        all.addAll(issuer.settings());
        all.addAll(List.of(
                "--server.port=0",
                "--keptlog.write-timeout=30s",
                "--keptlog.data-dir=" + directory.resolve(name),
                "--keptlog.allow-volatile-disk=true",
                "--keptlog.root-username=root",
                "--keptlog.root-password=" + PASSWORD));
        return all.toArray(String[]::new);
    }

    /** Runs each load once, and returns the one that can run again. */
    private MessageTraining load(List<ConfigurableApplicationContext> servers, Duration ofQueues) throws Exception {
        List<String> urls = servers.stream()
                .map(server ->
                        "http://" + HOST + ":" + server.getEnvironment().getRequiredProperty("local.server.port"))
                .toList();
        String url = urls.getFirst();
        for (String path : List.of("/actuator/health/readiness", "/actuator/prometheus")) {
            String _ = TrainingClient.send("GET", url + path, BASIC, "");
        }
        String token = TrainingClient.post(
                        url + "/users/login", BASIC, Map.of("username", "root", "password", PASSWORD))
                .at("/access_token/token")
                .asString();
        var messages =
                new MessageTraining(urls, List.of(BASIC, "Bearer " + token, "Bearer " + issuer.createUser(url, BASIC)));
        messages.run(length.dividedBy(2));
        TaskTraining.run(urls, "Bearer " + token, length.dividedBy(3));
        ResultTraining.run(urls, token, length);
        AwsTraining.run(urls, BASIC, length);
        EventTraining.run(urls, token, length, ofQueues);
        return messages;
    }
}
