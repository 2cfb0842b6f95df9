// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.cli.client.Profiles.Profile;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.PasswordPrompt;
import io.keptlog.cli.terminal.SecretLine;
import io.keptlog.client.internal.HostNames;
import io.keptlog.client.internal.ReloadedFile;
import io.keptlog.domain.SavedText;
import io.keptlog.settings.ProcessVariables;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The address of the server and the credentials. Passwords and tokens come from files, the environment or the terminal, never from the
 * command line, because every user of a machine can read the arguments of its processes.
 */
public final class ServerOptions {
    private static final String DEFAULT_URL = "http://127.0.0.1:3000";
    private static final String DEFAULT_USERNAME = "iggy";
    private static final Set<String> SCHEMES = Set.of("http", "https");
    /** The help lists the options of the command itself first. */
    private static final int LAST = 100;

    @Option(
            names = "--profile",
            order = LAST,
            paramLabel = "PROFILE",
            description = "Use the connection saved under this name. Default: KEPTLOG_CLIENT_PROFILE, else the profile"
                    + " in use, unless --url or KEPTLOG_CLIENT_URL is set.")
    private @Nullable String profile;

    @Option(
            names = "--url",
            order = LAST,
            paramLabel = "URL",
            description =
                    "Address of the server, or of several brokers, separated by commas. Default: KEPTLOG_CLIENT_URL, else "
                            + DEFAULT_URL + ".")
    private @Nullable String url;

    @Option(
            names = "--username",
            order = LAST,
            paramLabel = "NAME",
            description = "Default: KEPTLOG_CLIENT_USERNAME, else KEPTLOG_ROOT_USERNAME, else " + DEFAULT_USERNAME
                    + ". The password comes from --password-file, else KEPTLOG_CLIENT_PASSWORD, else"
                    + " KEPTLOG_ROOT_PASSWORD, else a prompt.")
    private @Nullable String username;

    @Option(
            names = "--password-file",
            order = LAST,
            paramLabel = "FILE",
            description = "File with the password in its first line.")
    private @Nullable Path passwordFile;

    @Option(
            names = "--token-file",
            order = LAST,
            paramLabel = "FILE",
            description =
                    "File with a personal access token or an issuer's token in its first line, used instead of a username and password."
                            + " Default: KEPTLOG_CLIENT_TOKEN, else KEPTLOG_CLIENT_TOKEN_FILE.")
    private @Nullable Path tokenFile;

    @Option(
            names = "--act-as",
            order = LAST,
            paramLabel = "NAME",
            description = "The user, if an issuer's token matches several. Default: KEPTLOG_CLIENT_ACT_AS.")
    private @Nullable String actAs;

    @Option(
            names = "--ca-file",
            order = LAST,
            paramLabel = "FILE",
            description = "PEM file with the CA certificates to trust for https, instead of those of the Java runtime."
                    + " Default: KEPTLOG_CLIENT_CA_FILE.")
    private @Nullable Path caFile;

    private final Map<String, String> environment;

    public ServerOptions() {
        this(ProcessVariables.all());
    }

    public ServerOptions(Map<String, String> environment) {
        this.environment = environment;
    }

    /**
     * Creates the client; sends no request yet.
     *
     * @throws IOException a file cannot be read, or there is no password
     */
    public ServerClient connect() throws IOException {
        List<URI> servers = addresses();
        var logins = new LoginFile(environment);
        Optional<Login> login = hasExplicitCredentials() ? Optional.empty() : logins.find(Login.addresses(servers));
        if (login.isPresent()) {
            return new ServerClient(
                    servers,
                    new RenewedLogin(login.get(), logins, environment),
                    actAs() != null ? actAs() : login.get().actAs(),
                    authorities());
        }
        if (!hasSecret()) {
            tokenFile = variable("TOKEN_FILE").map(Path::of).orElse(null);
        }
        Path secretFile = tokenFile != null ? tokenFile : passwordFile;
        Supplier<Credentials> credentials = secretFile == null
                ? always(credentials(servers.getFirst()).fixed())
                : new ReloadedFile<>(secretFile, changed -> credentials(servers.getFirst()), Output::warn);
        return new ServerClient(servers, credentials, actAs(), authorities());
    }

    ServerClient connect(Credentials credentials) throws IOException {
        List<URI> servers = addresses();
        return new ServerClient(servers, always(credentials), actAs(), authorities());
    }

    @Nullable
    String actAs() {
        return actAs != null ? actAs : variable("ACT_AS").orElse(null);
    }

    Map<String, String> environment() {
        return environment;
    }

    /** Any such credentials win over a saved login. Call {@link #addresses} first, which reads the profile. */
    boolean hasExplicitCredentials() {
        return hasSecret()
                || Stream.of("TOKEN_FILE", "USERNAME", "PASSWORD")
                        .anyMatch(name -> variable(name).isPresent())
                || anyVariable("KEPTLOG_ROOT_PASSWORD").isPresent();
    }

    /** Guava has this too, but is not on the class path of the packaged commands. */
    private static Supplier<Credentials> always(Credentials credentials) {
        return () -> credentials;
    }

    /** A username asks for a password. A password in a variable yields to any token, or a command would run as root by surprise. */
    private boolean hasSecret() {
        return tokenFile != null
                || passwordFile != null
                || username != null
                || variable("TOKEN").isPresent();
    }

    /** Whether an argument names the server. */
    public boolean isChosen() {
        return url != null || profile != null;
    }

    public List<URI> addresses() throws IOException {
        applyProfile();
        return urls();
    }

    /** Call {@link #addresses} first, which reads the profile. */
    @Nullable
    public Path authorities() {
        return caFile != null ? caFile : variable("CA_FILE").map(Path::of).orElse(null);
    }

    /** Options win over the profile. A secret only goes to the servers of its profile. */
    private void applyProfile() throws IOException {
        String name = profile != null ? profile : variable("PROFILE").orElse(null);
        if (name == null && (url != null || variable("URL").isPresent())) {
            return;
        }
        Profiles profiles = Profiles.load(environment);
        Profile saved = name == null ? profiles.current() : profiles.get(name);
        boolean isItsServer =
                url == null || (saved.url() != null && parse(saved.url()).containsAll(parse(url)));
        url = url != null ? url : saved.url();
        caFile = caFile != null ? caFile : saved.caFile();
        if (isItsServer && username == null && passwordFile == null && tokenFile == null) {
            username = saved.username();
            passwordFile = saved.passwordFile();
            tokenFile = saved.tokenFile();
        }
    }

    /** These options as a profile. */
    public Profile profile() throws IOException {
        if (actAs != null) {
            throw new Misuse("A profile does not save --act-as. Set KEPTLOG_CLIENT_ACT_AS instead.");
        }
        requireOneSecret();
        return new Profile(
                urls().stream().map(URI::toString).collect(Collectors.joining(",")),
                username,
                absolute(passwordFile),
                absolute(tokenFile),
                absolute(caFile));
    }

    private static @Nullable Path absolute(@Nullable Path file) throws IOException {
        if (file != null && !Files.exists(file)) {
            throw new NoSuchFileException(file.toString());
        }
        return file == null ? null : file.toAbsolutePath().normalize();
    }

    private List<URI> urls() throws IOException {
        return parse(url != null ? url : variable("URL").orElse(DEFAULT_URL));
    }

    private static List<URI> parse(String list) throws IOException {
        if (list.contains("@")) {
            // Without the URL, because it probably contains a password.
            throw new Misuse("A server URL must not contain a username or password. Use --username, and"
                    + " --password-file or KEPTLOG_CLIENT_PASSWORD.");
        }
        List<URI> servers = new ArrayList<>();
        for (String one : list.split(",", -1)) {
            servers.add(parseOne(one.strip()));
        }
        return servers;
    }

    private static URI parseOne(String given) throws IOException {
        try {
            URI server = URI.create(given);
            if (server.getHost() != null && SCHEMES.contains(String.valueOf(server.getScheme()))) {
                return server;
            }
        } catch (IllegalArgumentException e) {
            // The same message as for a URL of another kind.
        }
        throw new IOException("Invalid server URL '" + given + "' (--url or KEPTLOG_CLIENT_URL). Use a URL such as "
                + DEFAULT_URL + "." + HostNames.advice(given));
    }

    private Optional<String> variable(String name) {
        return anyVariable("KEPTLOG_CLIENT_" + name);
    }

    /** A file of variables that was saved on Windows leaves a CR at the end of each. */
    private Optional<String> anyVariable(String name) {
        return Optional.ofNullable(environment.get(name)).map(SavedText::value).filter(value -> !value.isEmpty());
    }

    private void requireOneSecret() throws Misuse {
        if (tokenFile != null && passwordFile != null) {
            throw new Misuse("Use either --token-file or --password-file, not both.");
        }
    }

    Credentials credentials(URI server) throws IOException {
        if (tokenFile != null) {
            if (passwordFile != null) {
                Output.warn("--password-file is ignored, because --token-file is given. Use only one of them.");
            }
            return token(SecretLine.of(tokenFile).value(), tokenFile.toString());
        }
        Optional<String> token = passwordFile == null && username == null ? variable("TOKEN") : Optional.empty();
        if (token.isPresent()) {
            return token(token.get().strip(), "KEPTLOG_CLIENT_TOKEN");
        }
        String name = username();
        if (passwordFile != null) {
            return Credentials.password(name, SecretLine.of(passwordFile).value(), passwordFile.toString());
        }
        for (String variable : List.of("KEPTLOG_CLIENT_PASSWORD", "KEPTLOG_ROOT_PASSWORD")) {
            Optional<String> password = anyVariable(variable);
            if (password.isPresent()) {
                return Credentials.password(name, password.get(), variable);
            }
        }
        return PasswordPrompt.ask("Password of " + name + " at " + server + ": ")
                .map(typed -> Credentials.password(name, typed, "the prompt"))
                .orElseThrow(() -> new IOException("No password or token. Set KEPTLOG_CLIENT_PASSWORD or"
                        + " KEPTLOG_CLIENT_TOKEN, use --password-file or --token-file, or run 'keptlog login'."));
    }

    private String username() {
        return username != null
                ? username
                : variable("USERNAME")
                        .or(() -> anyVariable("KEPTLOG_ROOT_USERNAME"))
                        .orElse(DEFAULT_USERNAME);
    }

    /** The JDK refuses other characters with an error that repeats the token. */
    private static Credentials token(String token, String source) throws Misuse {
        if (!token.matches("\\p{Graph}+")) {
            throw new Misuse("The token in " + source + " contains characters that no token has.");
        }
        return Credentials.token(token, source);
    }
}
