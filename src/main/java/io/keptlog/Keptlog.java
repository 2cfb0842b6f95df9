// SPDX-License-Identifier: Apache-2.0
package io.keptlog;

import io.keptlog.cli.Commands;
import io.keptlog.config.ClusterConfiguration;
import io.keptlog.config.FileStoreConfiguration;
import io.keptlog.config.NodeConfiguration;
import io.keptlog.config.ServerConfiguration;
import io.keptlog.domain.Shutdown;
import io.keptlog.lifecycle.AheadOfTime;
import io.keptlog.lifecycle.NodeProcess;
import io.keptlog.lifecycle.ServerLifecycle;
import io.keptlog.lifecycle.StartFailure;
import io.keptlog.process.IdleCollector;
import io.keptlog.process.ProcessLog;
import io.keptlog.process.ProcessWatchdog;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.StartupChecks;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.AutoConfigurationPackage;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.boot.security.autoconfigure.UserDetailsServiceAutoConfiguration;
import org.springframework.context.annotation.Import;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.GenericApplicationListener;

/** The server's entry point. */
@SpringBootApplication(
        proxyBeanMethods = false,
        scanBasePackages = {"io.keptlog.access", "io.keptlog.http"},
        exclude = UserDetailsServiceAutoConfiguration.class)
// Nothing is in this package. Otherwise Jackson's and springdoc's configurations would read every class of the server.
@AutoConfigurationPackage(basePackages = "io.keptlog.none")
@Import(ServerConfiguration.class)
public class Keptlog {
    private static final String PARALLELISM = "jdk.virtualThreadScheduler.parallelism";
    /**
     * A virtual thread that writes to a file pins its carrier thread, so there must be more carriers than cores. Too many cost time for
     * context switches (docs/adr/0070). Reads from the disk run on other threads.
     */
    private static final int CARRIERS_PER_CORE = 2;

    private static final int CARRIERS_MIN = 4;

    public static void main(String[] args) {
        Commands.main(args);
        serve(server -> {}, args);
    }

    /** Returns when the server runs, and ends the process if it cannot start. */
    public static void serve(Consumer<SpringApplication> customizer, String... args) {
        prepareVirtualThreads();
        try {
            run(customizer, args);
        } catch (RuntimeException | Error e) {
            // Spring's build tools end a run with this exception on purpose.
            if (e.getClass().getName().endsWith("AbandonedRunException")) {
                throw e;
            }
            if (Shutdown.hasBegun()) {
                LoggerFactory.getLogger(Keptlog.class).info("Stopped during startup: {}", e.toString());
                return;
            }
            StartFailure.describe(e)
                    .ifPresentOrElse(
                            line -> System.err.println("Keptlog did not start: " + line),
                            () -> LoggerFactory.getLogger(Keptlog.class).error("Keptlog did not start.", e));
            System.exit(1);
        }
    }

    /** Registers the last step of a stop before the start, because SIGTERM may come at any moment of the start. */
    private static void run(Consumer<SpringApplication> customizer, String[] args) {
        var lifecycle = new AtomicReference<@Nullable ServerLifecycle>();
        SpringApplication server = application();
        customizer.accept(server);
        server.addListeners(GenericApplicationListener.forEventType(
                ContextRefreshedEvent.class,
                e -> lifecycle.set(e.getApplicationContext().getBean(ServerLifecycle.class))));
        server.addListeners(
                GenericApplicationListener.forEventType(ApplicationEnvironmentPreparedEvent.class, e -> {
                    ProcessLog.install();
                    ProcessWatchdog.start(e.getEnvironment());
                    // Spring runs the newest handler first, so this one comes before the end of the logging system.
                    SpringApplication.getShutdownHandlers()
                            .add(() -> Optional.ofNullable(lifecycle.get()).ifPresent(ServerLifecycle::logStop));
                }),
                GenericApplicationListener.forEventType(
                        ApplicationStartedEvent.class,
                        e -> ProcessLog.useDirectory(e.getApplicationContext()
                                .getBean(KeptlogProperties.class)
                                .dataDir())));
        SpringApplication.getShutdownHandlers().add(() -> {
            ServerLifecycle started = lifecycle.get();
            if (started != null) {

                started.exitIfFailed();
            }
            ProcessLog.finish();
        });
        server.run(args);
        IdleCollector.start();
    }

    /** The server with its startup checks and its store, not yet running. */
    public static SpringApplication application() {
        var application = new SpringApplication(Keptlog.class);
        application.setMainApplicationClass(Keptlog.class);
        application.addListeners(
                new StartupChecks(),
                GenericApplicationListener.forEventType(
                        ApplicationEnvironmentPreparedEvent.class, Keptlog::chooseStore));
        return application;
    }

    /**
     * A condition on the configuration classes could not do this: ahead-of-time processing evaluates conditions during the build. It
     * processes a single node, so a cluster starts without its result.
     */
    private static void chooseStore(ApplicationEnvironmentPreparedEvent event) {
        AheadOfTime.decide(event.getEnvironment());
        if (KeptlogProperties.Cluster.hasNodes(event.getEnvironment())) {
            NodeProcess.prepare();
            event.getSpringApplication()
                    .addPrimarySources(List.of(ClusterConfiguration.class, NodeConfiguration.class));
            return;
        }
        boolean cluster = event.getEnvironment().containsProperty(KeptlogProperties.Cluster.METADATA_URI);

        event.getSpringApplication()
                .addPrimarySources(List.of(cluster ? ClusterConfiguration.class : FileStoreConfiguration.class));
    }

    /** Must be called before the first virtual thread exists. */
    public static void prepareVirtualThreads() {
        if (System.getProperty(PARALLELISM) == null) {
            int carriers = Math.max(
                    CARRIERS_MIN, CARRIERS_PER_CORE * Runtime.getRuntime().availableProcessors());
            System.setProperty(PARALLELISM, Integer.toString(carriers));
        }
    }
}
