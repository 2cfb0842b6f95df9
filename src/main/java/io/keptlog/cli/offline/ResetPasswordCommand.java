// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.offline;

import io.keptlog.access.Pbkdf2Passwords;
import io.keptlog.access.RootUser;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.PasswordPrompt;
import io.keptlog.cli.terminal.SecretLine;
import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.StoreObserver;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.users.UserService;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.FileCatalog;
import io.keptlog.storage.journal.FileRecoveryReports;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.InstantSource;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** For an operator who lost the password. Works on the files of a stopped server, or on the metadata store of a cluster. The change ends all sessions of the user. */
@Command(
        name = "reset-password",
        description =
                "Sets a new password for a user. Stop the server first; the brokers of a cluster can keep running."
                        + " An administrator who can log in uses 'keptlog user reset-password' instead.",
        footer = "Exit code: 0 the password was changed, 1 it was not.")
public final class ResetPasswordCommand implements Callable<Integer> {
    static final int DONE = 0;
    static final int REFUSED = 1;

    @Parameters(paramLabel = "USER", description = "Name of the user, or the ID if no user has this name.")
    private String user = "";

    @Mixin
    private DataDirOption data = new DataDirOption();

    @Option(
            names = "--metadata-uri",
            paramLabel = "URI",
            description = "For a cluster: its keptlog.cluster.metadata-uri, instead of --data-dir.")
    private @Nullable String metadataUri;

    @Mixin
    private final NodesOption nodes = new NodesOption();

    @Option(
            names = "--password-stdin",
            description = "Read the new password from the first line of standard input instead of generating one."
                    + " On a terminal, ask for it without showing it.")
    private boolean fromInput;

    @Mixin
    private final OutputOption output = new OutputOption();

    @Override
    public Integer call() throws IOException {
        if (metadataUri == null
                && !nodes.isGiven()
                && !Files.exists(data.directory().resolve("format"))) {
            return refused(data.directory()
                    + " is not a data directory. Set it with --data-dir. For a cluster, give --nodes.");
        }
        String generated = RootUser.randomPassword();
        String name;
        try {
            name = reset(generated);
        } catch (UncheckedIOException e) {
            return refused(Output.reason(Objects.requireNonNull(e.getCause())));
        } catch (KeptlogException e) {
            return refused(e.reason());
        } catch (DataDirectoryException | IOException e) {
            return refused(String.valueOf(e.getMessage()));
        }
        output.print(
                fromInput ? Map.of("updated", name) : Map.of("updated", name, "password", generated),
                fromInput
                        ? "The password of " + name + " was changed."
                        : "The new password of " + name + " is " + generated);
        return DONE;
    }

    /** Returns the name of the user. */
    private String reset(String generated) throws IOException {
        InstantSource clock = InstantSource.system();
        if (metadataUri != null || nodes.isGiven()) {
            var name = new AtomicReference<String>();
            BookKeeperStore.withCatalog(
                    nodes.logIn(metadataUri), clock, catalog -> name.set(reset(generated, catalog, clock)));
            return Objects.requireNonNull(name.get());
        }
        data.requireOwner();
        var environment = new JournalEnvironment(
                Thread.ofPlatform().daemon().name("journal-", 0).factory(), clock, StoreObserver.NONE);
        try (DataDirectory held = DataDirectory.open(FileLayer.system(), data.directory(), clock);
                FileRecoveryReports reports = FileRecoveryReports.open(held, environment);
                FileCatalog catalog = FileCatalog.open(held, reports, environment)) {
            return reset(generated, catalog, clock);
        }
    }

    private String reset(String generated, Catalog catalog, InstantSource clock) {
        var users = new UserService(catalog, new Pbkdf2Passwords(), clock);
        UserEntry named = users.findByName(user);
        UserEntry found = named == null ? users.require(Identifier.parse(user, "user")) : named;
        return users.resetPassword(found.id(), fromInput ? readPassword(found.username()) : generated)
                .username();
    }

    private static int refused(String why) {
        return Output.refuse("The password was not changed", why, REFUSED);
    }

    private static String readPassword(String name) {
        try {
            String password = PasswordPrompt.isInputATerminal()
                    ? PasswordPrompt.askNew(name).orElse("")
                    : SecretLine.read(System.in, "standard input").text();
            if (password.isEmpty()) {
                throw new IOException("Standard input is empty.");
            }
            return password;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
