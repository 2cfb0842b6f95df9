// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.BufferedInputStream;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The current value of a small file with a secret or certificates. While the file is missing or invalid, as it may be while somebody replaces
 * it, the last good value counts. A pipe is read only once. Thread-safe.
 */
public final class ReloadedFile<T> implements Supplier<T> {
    private static final int COMPARED_MAX_BYTES = 4 << 20;
    /** The byte order marks of UTF-16 begin with FE or FF, which never occur in UTF-8. */
    private static final int UTF_16_MARK_MIN = 0xFE;

    private final Path file;
    private final Parser<T> parser;
    private final Consumer<String> warn;
    private final boolean isRegular;
    /** A file's time and size can stay the same when a token is replaced. */
    private byte[] content;

    private T value;
    private boolean hasWarned;

    public interface Parser<T> {
        /** Its exceptions must not quote a secret. */
        T read(Path file) throws IOException;
    }

    public ReloadedFile(Path file, Parser<T> parser, Consumer<String> warn) throws IOException {
        this.file = file;
        this.parser = parser;
        this.warn = warn;
        isRegular = Files.isRegularFile(file);
        content = isRegular ? contentOf(file) : new byte[0];
        value = parser.read(file);
    }

    /** The parser for a file with a token in its first line. */
    public static String token(Path file) throws IOException {
        try (BufferedReader lines = open(file)) {
            String token =
                    Objects.toString(lines.readLine(), "").replace("\uFEFF", "").strip();
            if (!token.matches("\\p{Graph}+")) {
                throw new IOException("The first line is not a token in UTF-8, or in UTF-16 with a byte order mark.");
            }
            return token;
        }
    }

    /** Opens a file in UTF-8, or in UTF-16 with a byte order mark. */
    public static BufferedReader open(Path file) throws IOException {
        var in = new BufferedInputStream(Files.newInputStream(file));
        try {
            in.mark(1);
            boolean isUtf16 = in.read() >= UTF_16_MARK_MIN;
            in.reset();
            return new BufferedReader(
                    new InputStreamReader(in, isUtf16 ? StandardCharsets.UTF_16 : StandardCharsets.UTF_8));
        } catch (IOException e) {
            in.close();
            throw e;
        }
    }

    private static byte[] contentOf(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            return in.readNBytes(COMPARED_MAX_BYTES);
        }
    }

    /** Returns the same object until the file changes. */
    @Override
    public synchronized T get() {
        try {
            byte[] latest = isRegular ? contentOf(file) : content;
            if (!Arrays.equals(latest, content)) {
                value = parser.read(file);
                content = latest;
            }
            hasWarned = false;
        } catch (IOException e) {
            if (!hasWarned) {
                hasWarned = true;
                warn.accept(file + " cannot be read again, so its earlier content stays in use: " + e);
            }
        }
        return value;
    }
}
