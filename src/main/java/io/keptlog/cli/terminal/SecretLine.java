// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import io.keptlog.domain.SavedText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The first line of a file or a pipe, which holds a password or a token.
 *
 * @param text without a byte order mark and the line end
 */
public record SecretLine(String text) {
    private static final int LINE_MAX_BYTES = 32 << 10;

    /** @throws IOException also when the line is blank */
    public static SecretLine of(Path file) throws IOException {
        if (Files.isDirectory(file)) {
            throw new IOException(file + " is a directory.");
        }
        try (InputStream in = Files.newInputStream(file)) {
            SecretLine line = read(in, file.toString());
            if (line.text().isBlank()) {
                throw new IOException("The first line of " + file + " is empty.");
            }
            return line;
        }
    }

    /** Stops at the end of the line, because a pipe may stay open. */
    public static SecretLine read(InputStream in, String source) throws IOException {
        var bytes = new ByteArrayOutputStream();
        int lineFeed = -Integer.BYTES;
        for (int next = in.read(); next >= 0; next = in.read()) {
            if (bytes.size() == LINE_MAX_BYTES) {
                throw new IOException("The first line of " + source + " is too long for a password or a token.");
            }
            bytes.write(next);
            lineFeed = next == '\n' ? bytes.size() : lineFeed;
            // In UTF-16 and UTF-32, this byte may be a part of another character, and up to three more belong to a line
            // feed.
            if (bytes.size() - lineFeed < Integer.BYTES
                    && SavedText.decode(bytes.toByteArray()).orElse("").contains("\n")) {
                break;
            }
        }
        String text = SavedText.decode(bytes.toByteArray())
                .orElseThrow(() -> new IOException("Can't read " + source + ": it " + SavedText.UNREADABLE));
        return new SecretLine(text.lines().findFirst().orElse(""));
    }

    /** The secret in a file, where spaces around it do not count. */
    public String value() {
        return text.strip();
    }

    @Override
    public String toString() {
        return "(secret)";
    }
}
