// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.SavedText;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The text of a definitions file, and the values of the variables and files that it refers to. Whoever has the file looks those up, so a request can never
 * make a server read its own.
 *
 * @param variables by the text between the braces without a default, such as {@code WEB_SECRET} or {@code file:/run/secrets/web}
 * @param location the machine and the path at which the file lies, such as {@code laptop:/srv/shop/keptlog.yaml}; empty if
 *     they are not known. It only tells files apart, and nothing is read from there
 */
public record DefinitionsFile(String text, Map<String, String> variables, String location) {
    public static final int MAX_BYTES = 1 << 20;

    static final String FILE_PREFIX = "file:";

    public DefinitionsFile(String text, Map<String, String> variables) {
        this(text, variables, "");
    }

    public DefinitionsFile at(String newLocation) {
        return new DefinitionsFile(text, variables, newLocation);
    }

    /** Opens the file with a secret. */
    public interface SecretFiles {
        InputStream open(String path) throws IOException;
    }

    /** @throws KeptlogException the file is too large, is not well formed, or refers to something that is missing */
    public static DefinitionsFile read(
            InputStream in, Function<String, @Nullable String> environment, SecretFiles files) throws IOException {
        return read(in, environment, files, false);
    }

    /** @param forDevelopment whether a secret may be missing, or be in the file itself */
    public static DefinitionsFile read(
            InputStream in, Function<String, @Nullable String> environment, SecretFiles files, boolean forDevelopment)
            throws IOException {
        String text = text(in, "The definitions file");
        var variables = new HashMap<String, String>();
        var _ = FileParser.parse(
                text,
                reference -> variables.computeIfAbsent(
                        reference,
                        name -> name.startsWith(FILE_PREFIX)
                                ? secret(files, name.substring(FILE_PREFIX.length()))
                                : environment.apply(name)),
                Leniency.of(forDevelopment));
        return new DefinitionsFile(text, variables);
    }

    private static String secret(SecretFiles files, String path) {
        try (InputStream in = files.open(path)) {
            return text(in, "The file " + path);
        } catch (IOException | InvalidPathException e) {
            throw unreadable(path, e);
        }
    }

    public static KeptlogException unreadable(String path, Exception cause) {
        String why = switch (cause) {
            case NoSuchFileException e -> "it does not exist";
            case AccessDeniedException e -> "permission denied";
            default -> String.valueOf(cause.getMessage());
        };
        return new KeptlogException(ErrorCode.BAD_REQUEST, "The file " + path + " cannot be read: " + why + ".");
    }

    private static String text(InputStream in, String subject) throws IOException {
        byte[] bytes = in.readNBytes(MAX_BYTES + 1);
        requireSmall(bytes.length, subject);
        return SavedText.decode(bytes)
                .orElseThrow(() -> new KeptlogException(ErrorCode.BAD_REQUEST, subject + " " + SavedText.UNREADABLE));
    }

    static void requireSmall(int size, String subject) {
        if (size > MAX_BYTES) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, subject + " must not be larger than " + (MAX_BYTES >> 20) + " MiB.", "text");
        }
    }

    Entry parse() {
        return parse(Leniency.NONE);
    }

    Entry parse(Leniency leniency) {
        requireSmall(text.length(), "The definitions file");
        Entry file = FileParser.parse(text, variables::get, leniency);
        leniency.adapt(file);
        return file;
    }

    @Override
    public String toString() {
        return "DefinitionsFile" + variables.keySet();
    }
}
