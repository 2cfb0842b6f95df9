// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.access.LoginThrottle;
import io.keptlog.access.Sessions;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.test.web.servlet.MockMvc;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

@ServerTest
class LoginControllerTest {
    private static final AtomicInteger STRANGERS = new AtomicInteger();
    private static final String LOGIN = "{'username': '%s', 'password': '%s'}";

    @Autowired
    Client root;

    @Autowired
    MockMvc mvc;

    private Client stranger;

    @BeforeEach
    void aStranger() {
        int number = STRANGERS.incrementAndGet();
        stranger = at("10.1." + number / 250 + "." + number % 250);
    }

    /** Somebody at this address. The other tests share 127.0.0.1, whose failed logins are counted together. */
    private Client at(String address) {
        return new Client(ServerTestConfiguration.transport(mvc, address), null);
    }

    private static JsonNode claims(String token) {
        return JsonMapper.shared().readTree(Base64.getUrlDecoder().decode(token.split("\\.")[1]));
    }

    private Client session() {
        return root.login(Client.USERNAME, Client.PASSWORD);
    }

    @Test
    void aLoginReturnsATokenThatABrowserClientCanRead() {
        Reply login = stranger.post(
                        "/users/login",
                        "{'username': '%s', 'password': '%s', 'version': '1', 'context': ''}",
                        Client.USERNAME,
                        Client.PASSWORD)
                .expect(200)
                .has("/user_id", 0);
        String token = login.text("/access_token/token");
        long expiry = login.number("/access_token/expiry");
        assertThat(claims(token).path("sub").asString()).isEqualTo("0");
        assertThat(claims(token).path("exp").asLong()).isEqualTo(expiry);
        assertThat(expiry - System.currentTimeMillis() / 1000).isBetween(3540L, 3600L);
        root.as("Bearer " + token).get("/users").expect(200);
    }

    @Test
    void wrongOrIncompleteCredentialsAreA400() {
        stranger.post("/users/login", LOGIN, Client.USERNAME, "wrong").refused(400, 42, "invalid_credentials");
        stranger.post("/users/login", LOGIN, "nobody", "secret").refused(400, 42, "invalid_credentials");
        stranger.post("/users/login", "{'username': 'x'}").refused(400).has("/field", "password");
        stranger.post("/users/login", "{'username': 'x', 'password': 1}")
                .refused(400, 4, "invalid_format")
                .has("/field", "password");
    }

    @Test
    void logoutEndsTheSessionAtOnceAndOnlyThisOne() {
        Client one = session();
        Client two = session();
        one.delete("/users/logout").expect(204);
        one.get("/users").refused(401, 40, "unauthenticated");
        two.get("/users").expect(200);
    }

    private Reply refresh(String token) {
        return stranger.post("/users/refresh-token", "{'token': '%s'}", token);
    }

    @Test
    void aRefreshReturnsANewTokenAndEndsTheFormer() {
        String former = root.session(Client.USERNAME, Client.PASSWORD);
        String next = refresh(former).expect(200).text("/access_token/token");
        root.as("Bearer " + next).get("/users").expect(200);
        root.as("Bearer " + former).get("/users").refused(401, 40, "unauthenticated");
        refresh(former).refused(401, 40, "unauthenticated");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", " ", "garbage", "a.b.c", "eyJhbGciOiJub25lIn0.eyJzdWIiOiIwIn0."})
    void whatIsNoTokenIsNotRefreshed(String token) {
        refresh(token).refused(401, 40, "unauthenticated");
    }

    @ParameterizedTest
    @CsvSource(
            nullValues = "none",
            value = {
                "none, 77, access_token_missing",
                "'', 77, access_token_missing",
                "Bearer, 77, access_token_missing",
                "'Bearer ', 77, access_token_missing",
                "Digest x, 77, access_token_missing",
                "Bearer x, 40, unauthenticated",
                "Bearer a.b.c, 40, unauthenticated",
                "Basic !!, 40, unauthenticated",
                "Basic bm9ib2R5OndyaXRlcw==, 40, unauthenticated",
                "Bearer kpt_0_nonsense, 53, invalid_personal_access_token"
            })
    void aMissingAndAnInvalidTokenAreToldApartAndNoDialogIsAskedFor(String authorization, int id, String code) {
        Reply refused = stranger.as(authorization).get("/users").refused(401, id, code);
        assertThat(refused.headers().allValues("WWW-Authenticate")).containsExactly("Bearer");
    }

    @Test
    void aTokenThatWasChangedIsRefused() {
        String[] parts = root.session(Client.USERNAME, Client.PASSWORD).split("\\.");
        char one = parts[2].charAt(10);
        String signature = parts[2].substring(0, 10) + (one == 'A' ? 'B' : 'A') + parts[2].substring(11);
        String claims = claims(String.join(".", parts)).toString().replace("\"sub\":\"0\"", "\"sub\":\"1\"");
        String forged = Base64.getUrlEncoder().withoutPadding().encodeToString(claims.getBytes(StandardCharsets.UTF_8));
        for (String token :
                List.of(parts[0] + "." + parts[1] + "." + signature, parts[0] + "." + forged + "." + parts[2])) {
            root.as("Bearer " + token).get("/users").refused(401, 40, "unauthenticated");
        }
    }

    private static void refusedForAWhile(Reply reply) {
        String retryAfter = reply.refused(429, 429, "too_many_login_attempts").header("Retry-After");
        assertThat(Integer.parseInt(retryAfter)).isBetween(1, LoginThrottle.LOGIN_WINDOW_SECONDS);
    }

    @Test
    void aPasswordThatIsInUseWorksWhileSomebodyGuessesFromTheSameAddress() {
        String newcomer = root.newUser("null");
        Client here = at("192.0.2.1");
        for (int i = 0; i < 70; i++) {
            here.session(Client.USERNAME, Client.PASSWORD);
        }
        for (String name : List.of(Client.USERNAME, newcomer)) {
            for (int i = 0; i < LoginThrottle.LOGIN_FAILURES_MAX; i++) {
                here.post("/users/login", LOGIN, name, "guess").refused(400, 42, "invalid_credentials");
            }
            refusedForAWhile(here.post("/users/login", LOGIN, name, "guess"));
            refusedForAWhile(here.as(name, "guess").get("/users"));
        }
        here.session(Client.USERNAME, Client.PASSWORD);
        // Right, but never used from here.
        refusedForAWhile(here.post("/users/login", LOGIN, newcomer, "a word"));
        at("192.0.2.2").session(newcomer, "a word");
    }

    @Test
    void aNameThatNobodyCanHaveIsAnsweredLikeAWrongOne() {
        Client here = at("192.0.2.3");
        String name = "x".repeat(6_000);
        for (int i = 0; i < LoginThrottle.LOGIN_FAILURES_PER_ADDRESS_MAX; i++) {
            here.post("/users/login", LOGIN, name, "guess").refused(400);
        }
        refusedForAWhile(here.post("/users/login", LOGIN, name, "guess"));
    }

    @Test
    void anAddressThatIsNoneIsNoFaultOfTheServer() {
        at("192.0.2.4:1234").session(Client.USERNAME, Client.PASSWORD);
        at("fe80::1%nowhere").post("/users/login", LOGIN, "nobody", "guess").refused(400);
    }

    @Test
    void refreshesBeyondSixtyAMinuteAreToldWhenToComeAgain() {
        String user = root.newUser("null");
        for (int i = 0; i < Sessions.REFRESHES_PER_MINUTE_MAX; i++) {
            refresh(root.session(user, "a word")).expect(200);
        }
        String session = root.session(user, "a word");
        refusedForAWhile(refresh(session));
        root.as("Bearer " + session).get("/users/me").expect(200);
        refresh(root.session(Client.USERNAME, Client.PASSWORD)).expect(200);
    }
}
