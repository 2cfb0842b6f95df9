// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.SoftAssertions.assertSoftly;

import com.nimbusds.jwt.SignedJWT;
import io.keptlog.client.KeptlogClient;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.TestIssuer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** PackagedCommandsIT logs in to a real server, and checks/identity.py at a real issuer. */
class LoginTest {
    @AutoClose
    private final TestIssuer issuer = new TestIssuer();

    /** Only serves two documents, and can demand a certain token for them. */
    @AutoClose
    private final TestIssuer server = new TestIssuer();

    private final Map<String, String> environment = new HashMap<>();
    private LoginFile file;
    private Path path;

    @BeforeEach
    void aServerWithAnIssuer(@TempDir Path home) {
        environment.putAll(Map.of("XDG_CONFIG_HOME", home.toString(), "KEPTLOG_CLIENT_URL", server.url() + "/"));
        file = new LoginFile(environment);
        path = home.resolve("keptlog/logins.json");
        server.documents.put(
                "/sign-in",
                Client.json(
                        "[{'name': 'company', 'url': '%s', 'audience': 'keptlog', 'client_id': 'console', 'scope': 'openid groups'}]",
                        issuer.url()));
        server.documents.put("/users/me", Client.json("{'username': 'operators'}"));
    }

    private void logIn() throws IOException, InterruptedException {
        assertThat(new LoginCommand(new ServerOptions(environment)).call()).isZero();
    }

    private Login saved() throws IOException {
        return file.find(List.of(server.url())).orElseThrow();
    }

    private String whoAmI(String... variable) throws IOException {
        var changed = new HashMap<>(environment);
        if (variable.length > 0) {
            changed.put(variable[0], variable[1]);
        }
        try (ServerClient client = new ServerOptions(changed).connect()) {
            return client.get("/users/me").path("username").asString();
        }
    }

    private Login expire() throws IOException {
        file.put(saved().with(new Login.Tokens("expired", saved().tokens().refreshToken(), 0, 0)));
        return saved();
    }

    @Test
    void aLoginServesOnlyItsServerAndYieldsToExplicitCredentials() throws Exception {
        issuer.refusals.add("authorization_pending");
        logIn();
        server.bearer = saved().tokens().token();

        assertThat(issuer.asked).containsEntry("scope", "openid groups").containsEntry("audience", "keptlog");
        assertThat(Files.getPosixFilePermissions(path)).isEqualTo(PosixFilePermissions.fromString("rw-------"));
        assertThat(whoAmI()).isEqualTo("operators");
        for (String other : List.of(issuer.url(), server.url() + "," + issuer.url(), server.url() + "/below")) {
            assertThatThrownBy(() -> whoAmI("KEPTLOG_CLIENT_URL", other)).hasMessageContaining("No password or token");
        }
        for (String name : List.of("KEPTLOG_CLIENT_TOKEN", "KEPTLOG_CLIENT_PASSWORD", "KEPTLOG_ROOT_PASSWORD")) {
            assertThatThrownBy(() -> whoAmI(name, "other")).hasMessageContaining("401");
        }

        new LogoutCommand(new ServerOptions(environment)).call();
        assertThat(issuer.openGrants()).isZero();
        assertThatThrownBy(this::whoAmI).hasMessageContaining("keptlog login");
    }

    @Test
    void commandsShareOneRenewalAndKeepEachNewRefreshToken() throws Exception {
        logIn();
        Login old = expire();

        Credentials first = new RenewedLogin(old, file, environment).get();
        assertThat(new RenewedLogin(old, file, environment).get()).isEqualTo(first);
        assertThat(first.header()).startsWith("Bearer eyJ");
        assertThat(issuer.refreshes).hasValue(1);

        issuer.renewsWithoutToken = true;
        assertThat(new RenewedLogin(expire(), file, environment).get().header()).isEqualTo("Bearer expired");
        issuer.renewsWithoutToken = false;
        issuer.refusals.add("temporarily_unavailable");
        assertThat(new RenewedLogin(expire(), file, environment).get().header()).isEqualTo("Bearer expired");
        assertThat(new RenewedLogin(expire(), file, environment).get().header()).startsWith("Bearer eyJ");
    }

    @Test
    void aBackdatedTokenIsRenewedBeforeItExpires() throws Exception {
        logIn();
        assertThat(saved().tokens().expiry())
                .isEqualTo(SignedJWT.parse(saved().tokens().token())
                        .getJWTClaimsSet()
                        .getExpirationTime()
                        .toInstant()
                        .getEpochSecond());
    }

    @Test
    void aTokenThatTheServerRefusesIsRenewedOnce() throws Exception {
        logIn();
        server.refusedBearers = saved().tokens().token()::equals;
        assertThat(whoAmI()).isEqualTo("operators");
        assertThat(issuer.refreshes).hasValue(1);

        server.refusedBearers = token -> true;
        assertThatThrownBy(this::whoAmI).hasMessageContaining("401");
        assertThat(issuer.refreshes).hasValue(2);
    }

    /** 'keptlog work' sends its requests through the Java client. */
    @Test
    void theJavaClientOfACommandRenewsARefusedTokenToo() throws Exception {
        logIn();
        server.refusedBearers = saved().tokens().token()::equals;
        server.documents.put("/streams", "[]");
        try (ServerClient client = new ServerOptions(environment).connect();
                KeptlogClient library = client.library()) {
            assertThat(library.admin().streams()).isEmpty();
        }
        assertThat(issuer.refreshes).hasValue(1);
    }

    @Test
    void aCodeThatNobodyConfirmsEndsWithAdviceAndGooglesAddressIsShown() throws Exception {
        issuer.addressMember = "verification_url";
        issuer.refusals.add("expired_token");
        var client = new Login.Client(issuer.url(), "console", "keptlog", issuer.url() + "/token", null, null);
        var shown = new ArrayList<String>();
        Throwable end = catchThrowable(() -> new DeviceFlow(client, environment)
                .signIn(issuer.url() + "/device", "openid", (address, code) -> shown.add(address)));
        assertSoftly(softly -> {
            softly.assertThat(shown).containsExactly(issuer.url() + "/confirm");
            softly.assertThat(end).hasMessageContaining("Nobody has confirmed the code in time");
        });
    }

    @Test
    void aRefusalNamesItsCauseAndSavesNothing() {
        issuer.refusals.add("invalid_client");
        assertThatThrownBy(this::logIn).hasMessageContaining("does not support a client secret");

        issuer.documents.compute(TestIssuer.DISCOVERY, (name, text) -> text.replace("device_", "other_"));
        assertThatThrownBy(this::logIn).hasMessageContaining("does not offer the device flow");

        server.documents.put("/sign-in", "[]");
        assertThatThrownBy(this::logIn).hasMessageContaining("console-client-id");
        assertThat(path).doesNotExist();
    }

    @Test
    void tokensAreNeverSavedBelowTheWorkingDirectory() {
        assertThat(UserFiles.path(Map.of("XDG_CONFIG_HOME", ""), "logins.json")).isAbsolute();
    }

    @Test
    void aDamagedFileIsNamedAndNotQuoted() throws IOException {
        Files.createDirectories(path.getParent());
        for (String text : List.of("", "null", "[null]", "[{}]", "[hidden")) {
            Files.writeString(path, text);
            assertThatThrownBy(this::whoAmI)
                    .hasMessageContaining("logins.json is damaged")
                    .hasMessageNotContaining("hidden");
        }
    }
}
