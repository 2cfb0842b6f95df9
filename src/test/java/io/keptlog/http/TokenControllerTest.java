// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.service.users.TokenService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

@ServerTest
class TokenControllerTest {
    private static final String TOKENS = "/personal-access-tokens";
    private static final String NEVER = "18446744073709551615";

    @Autowired
    Client root;

    @Autowired
    KeptlogProperties properties;

    private String username = "";
    private Client user;

    @BeforeEach
    void aUser() {
        username = root.newUser("null");
        user = root.login(username, "a word");
    }

    private static Reply tryCreate(Client user, String name, String expiry) {
        return user.post(TOKENS, "{'name': '" + name + "', 'expiry': " + expiry + "}");
    }

    private String create(String name, String expiry) {
        return tryCreate(user, name, expiry).expect(200).text("/token");
    }

    private Reply login(String token) {
        return root.as(null).post(TOKENS + "/login", "{'token': '%s'}", token);
    }

    private Client by(String token) {
        return root.as("Bearer " + token);
    }

    @Test
    void aTokenWorksAsBearerAndByLoginAndIsShownOnce() throws IOException {
        String token = create("both", NEVER);
        by(token).get("/users/me").expect(200).has("/username", username);
        by(login(token).expect(200).text("/access_token/token"))
                .get("/users/me")
                .expect(200);
        Reply list = user.get(TOKENS)
                .expect(200)
                .hasMembers("/0", "name", "expiry_at")
                .has("/0/expiry_at", null);
        assertThat(list.json()).hasSize(1);
        assertThat(list.text()).doesNotContain(token);
        try (Stream<Path> files = Files.walk(properties.dataDir().resolve("catalog"))) {
            assertThat(files.filter(Files::isRegularFile)).isNotEmpty().allSatisfy(file -> assertThat(
                            Files.readString(file, StandardCharsets.ISO_8859_1))
                    .doesNotContain(token));
        }
    }

    @Test
    void aTokenExpiresWhenItSaysSo() {
        long before = System.currentTimeMillis() * 1000;
        create("later", "60000000");
        assertThat(user.get(TOKENS).number("/0/expiry_at") - before).isBetween(60_000_000L, 120_000_000L);
        String brief = create("brief", "50000");
        await().atMost(Duration.ofSeconds(60))
                .until(() -> by(brief).get("/users/me").status() == 401);
        by(brief).get("/users/me").refused(401, 53, "invalid_personal_access_token");
        login(brief).refused(401, 53, "invalid_personal_access_token");
        assertThat(user.get(TOKENS).json()).hasSize(2);
        user.delete(TOKENS + "/brief").expect(204);
    }

    @Test
    void aTokenBelongsToOneUserAndIsRefusedAtOnceWhenItIsDeleted() {
        String token = create("mine", "0");
        assertThat(root.get(TOKENS).text()).doesNotContain("mine");
        root.delete(TOKENS + "/mine").refused(404, 20, "resource_not_found");
        by(token).get("/users/me").expect(200);
        user.delete(TOKENS + "/mine").expect(204);
        by(token).get("/users/me").refused(401, 53, "invalid_personal_access_token");
        user.delete(TOKENS + "/mine").refused(404, 20, "resource_not_found");
    }

    @Test
    void namesExpiriesAndTheNumberOfTokensAreLimited() {
        for (String name : List.of("", "ab", "x".repeat(31))) {
            tryCreate(user, name, "0").refused(400, 50, "invalid_personal_access_token_name");
        }
        create("twice", "0");
        tryCreate(user, "twice", "0").refused(400, 51, "personal_access_token_already_exists");
        for (String expiry : List.of("18446744073709551614", "9223372036854775808", "9223372036854775807")) {
            tryCreate(user, "far", expiry).refused(400, 56, "invalid_personal_access_token_expiry");
        }
        for (int i = 1; i < TokenService.TOKENS_PER_USER_MAX; i++) {
            create("number-" + i, "0");
        }
        tryCreate(user, "too-many", "0").refused(400, 52, "personal_access_tokens_limit_reached");
    }

    @Test
    void aSessionEndsWhenItsTokenIsDeletedAlsoAfterARefresh() {
        String first = login(create("session", "0")).expect(200).text("/access_token/token");
        String session = root.as(null)
                .post("/users/refresh-token", "{'token': '%s'}", first)
                .expect(200)
                .text("/access_token/token");
        by(session).get("/users/me").expect(200);
        user.delete(TOKENS + "/session").expect(204);
        create("session", "0");
        by(session).get("/users/me").refused(401, 40, "unauthenticated");
        root.as(null).post("/users/refresh-token", "{'token': '%s'}", session).refused(401, 40, "unauthenticated");
        user.get("/users/me").expect(200);
    }

    @Test
    void aTokenMadeWithTheHelpOfAnotherExpiresNoLater() {
        String hour = create("hour", "3600000000");
        for (Client helped : List.of(by(hour), by(login(hour).text("/access_token/token")))) {
            for (String expiry : List.of(NEVER, "3700000000")) {
                tryCreate(helped, "longer", expiry).refused(400, 56, "invalid_personal_access_token_expiry");
            }
            tryCreate(helped, "helped", "0").expect(200);
            Reply list = user.get(TOKENS);
            assertThat(list.json()).hasSize(2);
            list.has("/0/expiry_at", list.number("/1/expiry_at"));
            helped.delete(TOKENS + "/helped").expect(204);
        }
        tryCreate(by(create("for-ever", "0")), "next", NEVER).expect(200);
    }
}
