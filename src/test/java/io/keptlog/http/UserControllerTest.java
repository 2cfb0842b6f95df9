// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.access.LoginThrottle;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.nio.file.Path;
import java.util.List;
import org.assertj.core.data.Offset;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

@ServerTest
class UserControllerTest {
    private static final String CHANGE_PASSWORD = "{'current_password': '%s', 'new_password': '%s'}";

    @Autowired
    Client root;

    private Client session(String user) {
        return root.login(user, "a word");
    }

    private static Reply create(Client by, String name, String permissions) {
        return by.post(
                "/users", "{'username': '" + name + "', 'password': 'a word', 'permissions': " + permissions + "}");
    }

    private static Reply permit(Client by, String user, String permissions) {
        return by.put("/users/" + user + "/permissions", "{'permissions': " + permissions + "}");
    }

    private static String global(String granted) {
        return "{'global': {'" + granted + "': true}, 'streams': null}";
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'permission': {'global': {'read_servers': true}}}",
                "{'permissions': {'global': {'read_servers': 1}}}",
                "{'permissions': []}"
            })
    void permissionsOfAWrongFormAreRefusedAndChangeNothing(String body) {
        String path = "/users/" + root.newUser("{'global': {'read_streams': true}}");
        root.put(path + "/permissions", body).refused(400);
        root.get(path).has("/permissions/global/read_streams", true);
    }

    @Test
    void aUserIsCreatedListedAndFoundByIdAndName() {
        Reply user = create(root, "found", "null")
                .expect(200)
                .hasMembers("", "id", "created_at", "status", "username", "options", "permissions")
                .has("/status", "active")
                .has("/permissions", null);
        assertThat(user.number("/created_at") / 1_000_000)
                .isCloseTo(System.currentTimeMillis() / 1000, Offset.offset(60L));
        assertThat(root.get("/users/" + user.number("/id")).json()).isEqualTo(user.json());
        assertThat(root.get("/users/found").json()).isEqualTo(user.json());
        Reply list = root.get("/users")
                .expect(200)
                .has("/0/id", 0)
                .hasMembers("/0", "id", "created_at", "status", "username", "options");
        assertThat(list.text()).contains("\"found\"").doesNotContain("hash");
    }

    @Test
    void permissionsComeBackAsTheyWereSentWithEveryFlag() {
        String name = root.newUser(
                "{'global': {'read_servers': true}, 'streams': {'0': {'read_stream': true, 'poll_messages': true}, "
                        + "'7': {'read_stream': true, 'topics': {'3': {'send_messages': true}}}}}");
        Reply user = root.get("/users/" + name)
                .has("/permissions/global/read_servers", true)
                .has("/permissions/global/manage_servers", false)
                .hasMembers(
                        "/permissions/streams/0",
                        "manage_stream",
                        "read_stream",
                        "manage_topics",
                        "read_topics",
                        "poll_messages",
                        "send_messages",
                        "topics")
                .has("/permissions/streams/0/topics", null)
                .has("/permissions/streams/7/topics/3/send_messages", true);
        assertThat(user.at("/permissions/global")).hasSize(10);
        assertThat(user.at("/permissions/streams/7/topics/3")).hasSize(4);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{}",
                "{'global': {'read_users': 'yes'}}",
                "{'global': {}, 'streams': {'x': {}}}",
                "{'global': {}, 'streams': {'0': null}}",
                "{'global': {}, 'streams': {'-1': {}}}"
            })
    void permissionsThatAreNoPermissionsAreRefused(String permissions) {
        create(root, "bad-permissions", permissions).refused(400);
        root.get("/users/bad-permissions").refused(404, 404, "not_found");
    }

    @Test
    void namesAndPasswordsHaveTheirLimitsInBytes() {
        for (String name : List.of("", "ab", "x".repeat(51), "\u20ac".repeat(17), "line\\nbreak")) {
            create(root, name, "null").refused(400, 43, "invalid_username").has("/field", "username");
        }
        String user = "{'username': 'limits', 'password': '%s'}";
        for (String password : List.of("", "ab", "x".repeat(101), "\u20ac".repeat(34))) {
            root.post("/users", user, password).refused(400, 44, "invalid_password");
        }
        root.post("/users", user, "x".repeat(100)).expect(200);
        root.session("limits", "x".repeat(100));
        root.post("/users", user, "a word").refused(400, 46, "user_already_exists");
        root.post("/users", "{'username': 'others'}").refused(400).has("/field", "password");
        root.post("/users", "{'username': 'others', 'password': 'a word', 'status': 'sleepy'}")
                .refused(400, 4, "invalid_format");
        root.post("/users", "{'username': 'others', 'password': 'a word', 'options': {'a': 'b'}}")
                .refused(400, 4041, "unsupported_option_key");
    }

    @Test
    void aUserReadsItselfButNotOthersAndAbsentOnesLookForbidden() {
        String name = root.newUser("null");
        Client user = session(name);
        user.get("/users/me").expect(200).has("/username", name);
        user.get("/users/" + name).expect(200);
        for (Reply reply : List.of(
                user.get("/users"),
                user.get("/users/" + Client.USERNAME),
                user.get("/users/99999"),
                create(user, "by-stranger", "null"),
                user.put("/users/0", "{}"),
                user.delete("/users/99999"),
                user.put("/users/0/password", CHANGE_PASSWORD, Client.PASSWORD, "other"),
                permit(user, "me", global("manage_users")))) {
            reply.refused(403, 41, "unauthorized");
        }
        root.get("/users/4294967295").refused(404, 404, "not_found");
        root.delete("/users/99999").refused(404, 20, "resource_not_found");
        root.put("/users/99999", "{}").refused(404, 20, "resource_not_found");
    }

    @Test
    void aUserIsRenamedAndNullLeavesEverythingAsItIs() {
        String name = root.newUser("null");
        root.put("/users/" + name, "{'username': null, 'status': null}").expect(204);
        root.put("/users/" + name, "{}").expect(204);
        root.get("/users/" + name).has("/status", "active");
        root.put("/users/" + name, "{'username': '%s'}", Client.USERNAME).refused(400, 46, "user_already_exists");
        root.put("/users/" + name, "{'username': '%s-renamed'}", name).expect(204);
        root.get("/users/" + name).refused(404, 404, "not_found");
        session(name + "-renamed");
    }

    @Test
    void deactivationAndDeletionEndEverythingAtOnce() {
        String name = root.newUser("null");
        Client session = session(name);
        Client basic = root.as(name, "a word");
        String raw = session.post("/personal-access-tokens", "{'name': 'ends', 'expiry': 0}")
                .expect(200)
                .text("/token");
        Client token = root.as("Bearer " + raw);
        List<Client> all = List.of(session, basic, token);
        all.forEach(client -> client.get("/users/me").expect(200));
        root.put("/users/" + name, "{'status': 'inactive'}").expect(204);
        all.forEach(client -> client.get("/users/me").refused(401, 40, "unauthenticated"));
        root.as(null)
                .post("/users/login", "{'username': '%s', 'password': 'a word'}", name)
                .refused(400, 42, "invalid_credentials");
        root.as(null)
                .post("/personal-access-tokens/login", "{'token': '%s'}", raw)
                .refused(400, 47, "user_inactive");
        root.put("/users/" + name, "{'status': 'active'}").expect(204);
        session.get("/users/me").refused(401, 40, "unauthenticated");
        basic.get("/users/me").expect(200);
        token.get("/users/me").expect(200);
        Client again = session(name);
        root.delete("/users/" + name).expect(204);
        List.of(again, basic, token).forEach(client -> client.get("/users/me").refused(401));
    }

    @Test
    void aPasswordChangeEndsTheOtherSessionsAndNoPersonalAccessToken() {
        String name = root.newUser("null");
        Client changing = session(name);
        Client other = session(name);
        Client basic = root.as(name, "a word");
        String token = changing.post("/personal-access-tokens", "{'name': 'outlives', 'expiry': 0}")
                .expect(200)
                .text("/token");
        String password = "/users/me/password";
        changing.put(password, CHANGE_PASSWORD, "wrong", "new word").refused(400, 42, "invalid_credentials");
        changing.put(password, CHANGE_PASSWORD, "a word", "x").refused(400, 44, "invalid_password");
        other.get("/users/me").expect(200);
        changing.put("/users/" + name + "/password", CHANGE_PASSWORD, "a word", "new word")
                .expect(204);
        changing.get("/users/me").expect(200);
        other.get("/users/me").refused(401, 40, "unauthenticated");
        basic.get("/users/me").refused(401, 40, "unauthenticated");
        root.as("Bearer " + token).get("/users/me").expect(200);
        Client third = root.login(name, "new word");
        third.put(password, CHANGE_PASSWORD, "new word", "newer word").expect(204);
        changing.get("/users/me").refused(401, 40, "unauthenticated");
        third.get("/users/me").expect(200);
    }

    @Test
    void guessingTheCurrentPasswordIsThrottledLikeALogin() {
        String name = root.newUser("null");
        Client session = session(name);
        for (int i = 0; i < LoginThrottle.LOGIN_FAILURES_MAX; i++) {
            session.put("/users/me/password", CHANGE_PASSWORD, "guess", "new word")
                    .refused(400, 42, "invalid_credentials");
        }
        Reply refused = root.put("/users/" + name + "/password", CHANGE_PASSWORD, "a word", "new word")
                .refused(429, 429, "too_many_login_attempts");
        assertThat(refused.header("Retry-After")).isNotEmpty();
        session(name).get("/users/me").expect(200);
    }

    @Test
    void permissionsCountFromTheNextRequestOn() {
        String name = root.newUser("null");
        Client user = session(name);
        user.get("/users").refused(403, 41, "unauthorized");
        permit(root, name, global("read_users")).expect(204);
        user.get("/users").expect(200);
        create(user, "never-made", "null").refused(403, 41, "unauthorized");
        permit(root, name, "null").expect(204);
        user.get("/users").refused(403, 41, "unauthorized");
        root.get("/users/" + name).has("/permissions", null);
    }

    @Test
    void theFirstUserIsProtected() {
        root.delete("/users/" + Client.USERNAME).refused(400, 48, "cannot_delete_user");
        permit(root, "0", "null").refused(400, 49, "cannot_change_permissions");
        root.put("/users/0", "{'status': 'inactive'}").refused(400, 49, "cannot_change_permissions");
        String all = "{'global': {'manage_servers': true, 'manage_users': true, 'manage_streams': true}}";
        Client strong = session(root.newUser(all));
        strong.put("/users/0", "{'username': 'captured'}").refused(403, 41, "unauthorized");
        strong.put("/users/0/password", CHANGE_PASSWORD, Client.PASSWORD, "new word")
                .refused(403, 41, "unauthorized");
        create(strong, "as-strong", all).expect(200);
    }

    private static void refusedFor(String permission, Reply reply) {
        assertThat(reply.refused(403, 41, "unauthorized").text("/reason")).contains("the permission " + permission);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "manage_servers|{'global': {'manage_servers': true}}",
                "manage_streams|{'global': {'manage_streams': true}}",
                "send_messages|{'global': {'send_messages': true}}",
                "poll_messages|{'global': {'poll_messages': true}}",
                "manage_stream on stream 3|{'global': {}, 'streams': {'3': {'manage_stream': true}}}",
                "send_messages on stream 4|{'global': {}, 'streams': {'4': {'send_messages': true}}}",
                "manage_topic on topic 1 of stream 99999|{'global': {}, 'streams': {'99999': {'topics': {'1':"
                        + " {'manage_topic': true}}}}}"
            })
    void nobodyGrantsWhatTheyDoNotHoldThemselves(String missing, String permissions) {
        String name = root.newUser("{'global': {'manage_users': true, 'read_streams': true}, "
                + "'streams': {'3': {'manage_topics': true}, '4': {'topics': {'1': {'send_messages': true}}}}}");
        Client manager = session(name);
        String weak = root.newUser("null");
        refusedFor(missing + ",", create(manager, "granted", permissions));
        for (String user : List.of(weak, name, "me")) {
            refusedFor(missing + ",", permit(manager, user, permissions));
        }
        root.get("/users/granted").refused(404, 404, "not_found");
        // What a permission includes is held as well.
        String included =
                "{'global': {'read_users': true, 'read_topics': true}, 'streams': {'3': {'poll_messages': true, "
                        + "'topics': {'5': {'manage_topic': true}}}, '4': {'topics': {'1': {'send_messages': true}}}}}";
        permit(manager, weak, included).expect(204);
        create(manager, name + "-made", included).expect(200);
        permit(manager, "me", global("manage_users")).expect(204);
        refusedFor("read_streams,", permit(manager, "me", global("read_streams")));
    }

    @Test
    void nobodyChangesAUserWhoHoldsMore() {
        Client manager = session(root.newUser(global("manage_users")));
        String strong = root.newUser(global("read_streams"));
        String path = "/users/" + strong;
        refusedFor("read_streams,", manager.delete(path));
        refusedFor("read_streams,", manager.put(path, "{'username': 'captured'}"));
        refusedFor("read_streams,", manager.put(path, "{'status': 'inactive'}"));
        refusedFor("read_streams,", manager.put(path + "/password", CHANGE_PASSWORD, "a word", "new word"));
        refusedFor("read_streams,", permit(manager, strong, "null"));
        manager.put("/users/0/password", CHANGE_PASSWORD, "guess", "new word").refused(403, 41, "unauthorized");
        session(strong).get("/users/me").expect(200);
        permit(root, strong, global("read_users")).expect(204);
        manager.put(path + "/password", CHANGE_PASSWORD, "a word", "new word").expect(204);
        manager.put(path, "{'status': 'inactive'}").expect(204);
        manager.delete(path).expect(204);
        manager.put("/users/me", "{'username': 'renamed-manager'}").expect(204);
        manager.delete("/users/me").expect(204);
    }

    // Reported elsewhere: zipkin PR 3382.
    @Test
    void theActuatorShowsHealthInfoAndMetricsOnlyAndDetailsNeedALogin() {
        root.as(null).get("/actuator/prometheus").refused(401, 77, "access_token_missing");
        session(root.newUser("null")).get("/actuator/prometheus").refused(403, 41, "unauthorized");
        session(root.newUser(global("read_servers")))
                .get("/actuator/prometheus")
                .expect(200);
        assertThat(root.as(null).get("/actuator/health").expect(200).text()).doesNotContain("components");
        root.get("/actuator/health").expect(200).has("/components/storage/status", "UP");
        root.as(null).get("/actuator/info").refused(401, 77, "access_token_missing");
        assertThat(Path.of("pom.xml"))
                .as("Keptlog's own version, not Iggy's")
                .content()
                .contains(
                        "\n  <version>" + root.get("/actuator/info").expect(200).text("/build/version") + "</version>");
        for (String hidden : List.of("env", "beans", "heapdump", "loggers", "configprops", "threaddump", "mappings")) {
            root.get("/actuator/" + hidden).refused(404, 404, "not_found");
        }
    }
}
