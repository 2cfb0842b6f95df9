// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.domain.FileNames;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import java.io.FileNotFoundException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import org.springframework.boot.context.config.ConfigDataException;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyNameException;
import org.springframework.boot.tomcat.ConnectorStartFailedException;
import org.springframework.boot.web.server.PortInUseException;
import org.springframework.core.NestedExceptionUtils;

/**
 * Describes in one line why the server did not start when the operator can fix it: a setting, the port, the data directory. Any other
 * failure is a bug and is logged with its stack trace.
 */
public final class StartFailure {
    /** Spring looks for such a file under its name in lower case. */
    private static final Pattern ENDING_IN_CAPITALS = Pattern.compile("\\.(?![a-z]+')(?i:ya?ml|properties)'");

    private StartFailure() {}

    /** One line for the operator, or empty when the failure is a bug. */
    public static Optional<String> describe(Throwable failure) {
        for (Throwable cause : causes(failure)) {
            Optional<String> line = line(cause);
            if (line.isPresent()) {
                return line.map(l -> l.replaceAll("\\s*\\R\\s*", " "));
            }
        }
        return Optional.empty();
    }

    /** Innermost first, because the root cause says most. A DataDirectoryException already contains the reason of its cause. */
    private static List<Throwable> causes(Throwable failure) {
        var causes = new ArrayList<Throwable>();
        for (Throwable t = failure; t != null && causes.size() < 50; t = t.getCause()) {
            causes.addFirst(t);
            if (t instanceof DataDirectoryException) {
                break;
            }
        }
        return causes;
    }

    private static Optional<String> line(Throwable cause) {
        if (String.valueOf(cause.getMessage()).startsWith("Unable to register SSL bundle")) {
            return Optional.of(cause.getMessage() + ": "
                    + NestedExceptionUtils.getMostSpecificCause(cause).getMessage()
                    + ". Check its certificate and private-key.");
        }
        return switch (cause) {
            case KeptlogException e -> Optional.of(e.reason());
            case DataDirectoryException e -> Optional.ofNullable(e.getMessage());
            case PortInUseException e ->
                Optional.of("Port " + e.getPort()
                        + " is in use by another process. Stop that process, or set another port with server.port"
                        + " (SERVER_PORT).");
            case ConnectorStartFailedException e ->
                Optional.of("Cannot listen on port " + e.getPort()
                        + ". Check server.port (SERVER_PORT) and server.address (SERVER_ADDRESS).");
            case BindException e ->
                Optional.of("Invalid value for the setting " + e.getName()
                        + (e.getProperty() == null || isSecret(e.getName().toString())
                                ? "."
                                : ": '" + e.getProperty().getValue() + "' ("
                                        + e.getProperty().getOrigin() + ").")
                        + choices(e));
            case InvalidConfigurationPropertyNameException e ->
                Optional.of("Invalid name of a setting: " + e.getName() + ".");
            case ConfigDataException e ->
                Optional.ofNullable(e.getMessage())
                        .map(text -> ENDING_IN_CAPITALS.matcher(text).find()
                                ? text + ". The ending of a settings file must be in lower case."
                                : text);
            case InvalidPathException e ->
                Optional.of("The path '" + e.getInput() + "' " + FileNames.whyInvalid(e.getInput(), e.getReason()));
            case FileSystemException e -> Optional.of(file(e));
            case UncheckedIOException e -> Optional.ofNullable(e.getCause()).map(Throwable::getMessage);
            case FileNotFoundException e -> Optional.of("Cannot read " + e.getMessage() + ".");
            default -> Optional.empty();
        };
    }

    private static String choices(BindException e) {
        Object[] constants = e.getTarget().getType().toClass().getEnumConstants();
        return constants == null
                ? ""
                : " Choose one of " + Arrays.toString(constants).toLowerCase(Locale.ROOT) + ".";
    }

    private static String file(FileSystemException e) {
        String why = switch (e) {
            case AccessDeniedException ignored -> "permission denied";
            case NoSuchFileException ignored -> "it does not exist";
            case NotDirectoryException ignored -> "it is not a directory";
            case FileAlreadyExistsException ignored -> "a file with this name exists, but a directory is needed";
            default -> e.getReason() == null ? e.getClass().getSimpleName() : e.getReason();
        };
        return "Cannot use " + e.getFile() + ": " + why + ".";
    }

    private static boolean isSecret(String name) {
        return name.contains("password") || name.contains("secret");
    }
}
