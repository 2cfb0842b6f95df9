// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.Event;
import io.keptlog.client.EventHandler;
import io.keptlog.client.RejectException;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs a command for each event, and turns its exit code into the event's outcome. Thread-safe. */
final class CommandHandler implements EventHandler {
    /** EX_DATAERR of sysexits.h. */
    private static final int REJECT = 65;
    /** What a shell or {@code env} reports for a program that is not executable, or not found. */
    private static final Set<Integer> NOT_STARTED = Set.of(126, 127);
    /** 128 + SIGHUP, SIGINT, SIGPIPE and SIGTERM. A terminal or a service manager signals the worker and its commands together. */
    private static final Set<Integer> SIGNALLED = Set.of(129, 130, 141, 143);

    private static final Duration SIGNAL_SPREAD = Duration.ofSeconds(1);
    /** Shorter than the library's wait for a handler that it has interrupted. */
    private static final Duration KILL_AFTER = Duration.ofSeconds(3);

    private final List<String> command;
    private final EventEnvironment environment;
    private final Duration timeout;
    private final WorkState state;

    /** @throws Misuse there is no such program */
    CommandHandler(List<String> command, EventEnvironment environment, Duration timeout, WorkState state)
            throws Misuse {
        requireProgram(command.getFirst());
        this.command = command;
        this.environment = environment;
        this.timeout = timeout;
        this.state = state;
    }

    private static void requireProgram(String program) throws Misuse {
        String path = System.getenv("PATH");
        // Windows has rules of its own. There, the first start tells.
        if (path == null || File.separatorChar != '/') {
            return;
        }
        try {
            boolean found = program.contains("/")
                    ? isProgram(Path.of(program))
                    : Stream.of(path.split(":", -1))
                            .anyMatch(directory -> isProgram(new File(directory.isEmpty() ? "." : directory, program)));
            if (!found) {
                throw new Misuse("Can't run '" + program + "': " + whyNot(program));
            }
        } catch (InvalidPathException e) {
            throw new Misuse("Can't run '" + program + "': its name does not fit the locale. Set LC_ALL=C.UTF-8.");
        }
    }

    private static boolean isProgram(Path file) {
        return isProgram(file.toFile());
    }

    private static boolean isProgram(File file) {
        return file.isFile() && file.canExecute();
    }

    private static String whyNot(String program) {
        if (Files.isRegularFile(Path.of(program))) {
            return program.contains("/")
                    ? "it is not executable."
                    : "it is not on the PATH. For the file in this directory, write ./" + program + ".";
        }
        return "there is no such program."
                + (program.contains(" ") ? " Give each argument separately, or use: -- sh -c 'COMMAND'" : "");
    }

    @Override
    public void handle(Event event) throws InterruptedException, DeliveryFailed {
        Process process = start(event);
        try {
            if (!process.waitFor(timeout)) {
                throw new DeliveryFailed("the command took longer than " + Output.duration(timeout.toMillis()));
            }
        } finally {
            if (process.isAlive()) {
                end(process);
            }
        }
        int code = process.exitValue();
        if (code == 0) {
            return;
        }
        if (code == REJECT) {
            throw new RejectException("exit code " + code);
        }
        if (NOT_STARTED.contains(code)) {
            throw state.giveUp(
                    "The command ended with exit code " + code + ", which means that a program could not be run.");
        }
        if (SIGNALLED.contains(code) && state.awaitStop(SIGNAL_SPREAD)) {
            throw WorkState.stopped();
        }
        throw new DeliveryFailed("exit code " + code);
    }

    /** The input is a private file without a name. Through a pipe, a command would take half a payload for the whole if this process died. */
    private Process start(Event event) {
        var builder = new ProcessBuilder(command).inheritIO();
        environment.describe(event, builder.environment());
        File input = null;
        try {
            input = Files.createTempFile("keptlog-work-", null).toFile();
            Files.write(input.toPath(), event.payload());
            return builder.redirectInput(input).start();
        } catch (IOException e) {
            throw state.giveUp("Can't start the command: " + Output.reason(e).strip() + ".");
        } finally {
            if (input != null && !input.delete()) {
                input.deleteOnExit();
            }
        }
    }

    /** Also ends what the command has started, so that nothing works on a message that another worker gets. */
    private static void end(Process process) {
        List<ProcessHandle> all = withDescendants(process.toHandle()).toList();
        all.forEach(ProcessHandle::destroy);
        CompletableFuture.allOf(all.stream().map(ProcessHandle::onExit).toArray(CompletableFuture<?>[]::new))
                .completeOnTimeout(null, KILL_AFTER.toMillis(), TimeUnit.MILLISECONDS)
                .join();
        all.stream()
                .filter(ProcessHandle::isAlive)
                .flatMap(CommandHandler::withDescendants)
                .toList()
                .forEach(ProcessHandle::destroyForcibly);
    }

    private static Stream<ProcessHandle> withDescendants(ProcessHandle process) {
        return Stream.concat(Stream.of(process), process.descendants());
    }
}
