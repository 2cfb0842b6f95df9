// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.io.BufferedReader;
import java.io.Console;
import java.io.FileInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/** Asks for a password on the controlling terminal, as ssh and sudo do, so that standard input and output can be redirected. */
public final class PasswordPrompt {
    private static volatile boolean enabled;

    private PasswordPrompt() {}

    /** Only the main method calls this, so commands that run inside a test never wait for a person. */
    public static void enable() {
        enabled = !"never".equals(System.getenv("KEPTLOG_CLIENT_PROMPT"));
    }

    public static boolean isInputATerminal() {
        return enabled && Terminal.isAt(Terminal.INPUT);
    }

    /** Asks twice, because a typing error would lock the user out. */
    public static Optional<String> askNew(String user) throws IOException {
        Optional<String> password = ask("New password of " + user + ": ");
        if (password.isPresent() && !password.equals(ask("Repeat the new password: "))) {
            throw new Misuse("The two passwords are not the same.");
        }
        return password;
    }

    /** Empty when there is no terminal, or after Ctrl-D. */
    public static Optional<String> ask(String prompt) throws IOException {
        if (!enabled) {
            return Optional.empty();
        }
        // Java has a console only when both standard input and output are a terminal.
        Optional<Console> console = Optional.ofNullable(System.console()).filter(Console::isTerminal);
        if (console.isPresent()) {
            return console.map(one -> one.readPassword("%s", prompt)).map(String::new);
        }
        try (var terminal = new RandomAccessFile("/dev/tty", "rw")) {
            lockTerminal(terminal);
            Optional<String> settings = Terminal.shell("stty -g < /dev/tty");
            return settings.isEmpty() ? Optional.empty() : read(terminal, prompt, settings.get());
        } catch (FileNotFoundException e) {
            return Optional.empty();
        }
    }

    /** The commands of a pipeline ask one after the other. They have the same parent, so each locks the byte at the parent's process ID. */
    private static void lockTerminal(RandomAccessFile terminal) {
        long parent = ProcessHandle.current().parent().map(ProcessHandle::pid).orElse(0L);
        try {
            var _ = terminal.getChannel().lock(parent, 1, false);
        } catch (IOException e) {
            // Not every system can lock a terminal.
        }
    }

    private static Optional<String> read(RandomAccessFile terminal, String prompt, String settings) throws IOException {
        Runnable restore = () -> {
            var _ = Terminal.shell("stty '" + settings + "' < /dev/tty; echo > /dev/tty");
        };
        StopSignal stop = StopSignal.running(restore);
        try {
            if (Terminal.shell("stty -echo icanon < /dev/tty").isEmpty()) {
                return Optional.empty();
            }
            terminal.write(prompt.getBytes(StandardCharsets.UTF_8));
            var in = new InputStreamReader(new FileInputStream(terminal.getFD()), StandardCharsets.UTF_8);
            return Optional.ofNullable(new BufferedReader(in).readLine());
        } finally {
            restore.run();
            stop.close();
        }
    }
}
