// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.SavedText;
import io.keptlog.service.users.UserService;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the first user of a new data directory. That is the configured user or, if none is configured, {@code iggy}
 * with a random password, which goes to the file {@code secret/root-password} and never to the log. Nothing is
 * created if users exist already. This runs once, before the server accepts requests.
 */
public final class RootUser {
    private static final Logger LOG = LoggerFactory.getLogger(RootUser.class);
    private static final String DEFAULT_NAME = "iggy";
    private static final String PASSWORD_FILE = "root-password";
    private static final int PASSWORD_BYTES = 18;
    private static final Pattern GENERATED = Pattern.compile("[\\w-]{24}");

    /** A variable in the syntax of Spring, of Kubernetes or of a template. Whoever sees the settings knows that text. */
    private static final Pattern VARIABLE = Pattern.compile("\\$\\{[\\w.-]+}|\\$\\(\\w+\\)|\\{\\{.+}}");

    /**
     * The configured username and password. Line endings that they have picked up from a file or a script are removed.
     */
    public record Credentials(String username, String password) {
        public Credentials {
            username = SavedText.value(username);
            password = SavedText.value(password);
        }

        @Override
        public String toString() {
            return "Credentials[" + username + "]";
        }
    }

    private RootUser() {}

    /**
     * Creates the first user if there is none.
     *
     * @param given the configured credentials, or null to generate a password
     * @param dataDirectory gets the file with a generated password
     * @param serverUri the server's address, for the example in the log
     * @throws KeptlogException INVALID_CONFIGURATION, INVALID_USERNAME, INVALID_PASSWORD, NO_SPACE: no user was created
     */
    public static void ensure(UserService users, @Nullable Credentials given, Path dataDirectory, String serverUri) {
        try {
            create(users, given, dataDirectory, serverUri);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.CATALOG_FENCED) {
                throw e;
            }
            LOG.error("Cannot create the first user, because the catalog is not writable: {}", e.reason());
        }
    }

    private static void create(UserService users, @Nullable Credentials given, Path dataDirectory, String serverUri) {
        if (given != null) {
            // Check the settings only at the first start. Later starts ignore them, and so must not fail because of
            // them.
            if (users.isEmpty()) {
                requireAsTyped("username", given.username());
                requireAsTyped("password", given.password());
            }
            if (users.createRoot(given.username(), given.password())) {
                LOG.info("First start: created user '{}' with the configured password.", given.username());
                if (given.password().matches("\\s.*|.*\\s|\".*\"|'.*'")) {
                    LOG.warn("The configured password has spaces or quotes around it. They are part of the password.");
                }
            } else if (users.findByName(given.username()) == null) {
                LOG.warn(
                        "User '{}' does not exist. KEPTLOG_ROOT_USERNAME and KEPTLOG_ROOT_PASSWORD only create the"
                                + " first user of a new data directory, and this one already has users. Log in as one of"
                                + " them, or start with another data directory (KEPTLOG_DATA_DIR).",
                        given.username());
            }
            return;
        }
        if (users.isEmpty() && !users.mayBeOutdated()) {
            var file = new SecretFile(dataDirectory.toAbsolutePath().normalize(), PASSWORD_FILE);
            try {
                createWithGeneratedPassword(users, file, serverUri);
            } catch (IOException e) {
                throw KeptlogException.causedBy(
                        e,
                        ErrorCode.INVALID_CONFIGURATION,
                        "The first user's password cannot be stored in " + file.path() + ": " + e
                                + ". Set KEPTLOG_ROOT_USERNAME and KEPTLOG_ROOT_PASSWORD, or make that directory writable.");
            }
        }
    }

    /**
     * Writes the file first, so that no crash leaves a user whose password nobody knows. An attempt that finds the file
     * keeps its password, because the earlier attempt's change of the catalog may still arrive.
     */
    private static void createWithGeneratedPassword(UserService users, SecretFile file, String serverUri)
            throws IOException {
        String password = file.exists() ? new String(file.read(), UTF_8).strip() : "";
        if (!GENERATED.matcher(password).matches()) {
            password = randomPassword();
            file.write((password + "\n").getBytes(UTF_8));
        }
        if (users.createRoot(DEFAULT_NAME, password) || users.isPasswordOfRoot(password)) {
            LOG.warn(
                    "First start: created user '{}', whose password is in {} (delete that file when you have read it)."
                            + " Try: curl -u {} {}/streams",
                    DEFAULT_NAME,
                    file.path(),
                    DEFAULT_NAME,
                    serverUri);
        } else {
            // Another broker has created the user, and has the right password in its own file.
            Files.deleteIfExists(file.path());
        }
    }

    private static void requireAsTyped(String what, String value) {
        String why;
        if (value.isEmpty()) {
            why = "is empty. In YAML, put it in single quotes if it begins with # or &, or is null or ~.";
        } else if (value.indexOf('\uFFFD') >= 0) {
            why = "has characters that could not be decoded. Give it in UTF-8, and set LANG=C.UTF-8.";
        } else if (value.chars().anyMatch(Character::isISOControl)) {
            why = "has a line break or another control character. In a .properties file, and between double quotes in"
                    + " YAML, write a backslash twice.";
        } else if (VARIABLE.matcher(value).matches()) {
            why = "is a variable that was not replaced. Write the variable as ${NAME}, and set it.";
        } else {
            return;
        }
        throw new KeptlogException(
                ErrorCode.INVALID_CONFIGURATION, "The first user's " + what + " (keptlog.root-" + what + ") " + why);
    }

    public static String randomPassword() {
        byte[] random = new byte[PASSWORD_BYTES];
        new SecureRandom().nextBytes(random);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(random);
    }
}
