// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.launch;

import io.keptlog.Keptlog;
import io.keptlog.cli.terminal.Output;
import io.keptlog.lifecycle.DevelopmentServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.event.GenericApplicationListener;
import org.springframework.util.FileSystemUtils;

/** Runs the server of {@link DevCommand} in this process. That class must not mention Spring, because the small jar of the commands loads it for the help. */
final class DevProcess {
    private DevProcess() {}

    /** @param ready is called when the server answers requests */
    static void serve(DevelopmentServer server, Consumer<DevelopmentServer.Started> ready) {
        // The server logs in its own way, and not as the commands do.
        System.clearProperty("logback.configurationFile");
        Keptlog.serve(application -> {
            server.configure(application);
            application.addListeners(GenericApplicationListener.forEventType(
                    ApplicationReadyEvent.class,
                    event -> ready.accept(DevelopmentServer.Started.of(event.getApplicationContext()))));
        });
    }

    /** The directory is deleted after the server has stopped. */
    static Path temporaryDirectory() throws IOException {
        Path home = Files.createTempDirectory("keptlog-dev-");
        SpringApplication.getShutdownHandlers().add(() -> {
            if (!FileSystemUtils.deleteRecursively(home.toFile())) {
                Output.warn("the temporary data in " + home + " could not be deleted.");
            }
        });
        return home;
    }
}
