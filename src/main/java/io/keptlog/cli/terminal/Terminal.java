// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.io.Console;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Optional;

/** Finds out which standard streams are a terminal, and makes the bytes of others safe to show there. */
public final class Terminal {
    public static final int INPUT = 0;
    static final int OUTPUT = 1;
    public static final int ERROR = 2;

    private static final HexFormat ESCAPES = HexFormat.of().withPrefix("\\x");

    private Terminal() {}

    /** Java only tells whether both input and output are a terminal. Linux tells it for each stream, and so does a shell, more slowly. */
    public static boolean isAt(int descriptor) {
        try {
            Path link = Path.of("/proc/self/fd/" + descriptor);
            if (Files.isSymbolicLink(link)) {
                return Files.readSymbolicLink(link).toString().matches("/dev/(pts/|tty|console).*");
            }
            Process test = new ProcessBuilder("/bin/sh", "-c", "test -t " + descriptor)
                    .inheritIO()
                    .start();
            return test.onExit().join().exitValue() == 0;
        } catch (IOException e) {
            return Optional.ofNullable(System.console())
                    .filter(Console::isTerminal)
                    .isPresent();
        }
    }

    /** Writes control characters other than tab and line feed, and bytes that are not UTF-8, in the form {@code \x1b}. */
    public static byte[] escaped(byte[] bytes) {
        var text = new StringBuilder(bytes.length);
        CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
        ByteBuffer in = ByteBuffer.wrap(bytes);
        CharBuffer valid = CharBuffer.allocate(bytes.length);
        while (in.hasRemaining()) {
            boolean stoppedAtInvalid = decoder.decode(in, valid.clear(), true).isError();
            for (valid.flip(); valid.hasRemaining(); ) {
                char one = valid.get();
                if (Character.isISOControl(one) && one != '\t' && one != '\n') {
                    ESCAPES.formatHex(text, String.valueOf(one).getBytes(StandardCharsets.UTF_8));
                } else {
                    text.append(one);
                }
            }
            if (stoppedAtInvalid) {
                ESCAPES.formatHex(text, new byte[] {in.get()});
            }
        }
        return text.toString().getBytes(StandardCharsets.UTF_8);
    }

    /** Writes control characters other than tab and line feed in the form {@code \x1b}. */
    public static String escaped(String text) {
        return new String(escaped(text.getBytes(StandardCharsets.UTF_8)), StandardCharsets.UTF_8);
    }

    /** Writes all control characters in the form {@code \x1b}, so that no part of the text can pass for a line of its own. */
    public static String oneLine(String text) {
        return escaped(text).replace("\n", "\\x0a").replace("\t", "\\x09");
    }

    /** The width of the terminal; empty when it is not known. */
    static Optional<Integer> columns() {
        return shell("stty size < /dev/tty")
                .filter(size -> size.matches("[0-9]+ [1-9][0-9]{0,4}"))
                .map(size -> Integer.valueOf(size.substring(size.indexOf(' ') + 1)));
    }

    /** The output of a shell command; empty when it fails. */
    static Optional<String> shell(String command) {
        try {
            Process process = new ProcessBuilder("/bin/sh", "-c", command)
                    .redirectInput(Redirect.INHERIT)
                    .redirectError(Redirect.DISCARD)
                    .start();
            String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            return process.onExit().join().exitValue() == 0 ? Optional.of(output.strip()) : Optional.empty();
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
