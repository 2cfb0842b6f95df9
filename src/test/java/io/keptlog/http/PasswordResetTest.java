// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** An administrator sets another user's password without knowing the current one. */
@ServerTest
class PasswordResetTest {
    private static final String SENDER = "{'global': {'send_messages': true}}";
    private static final String MANAGER = "{'global': {'manage_users': true, 'send_messages': true}}";

    @Autowired
    Client root;

    private static Reply reset(Client by, String user, String password) {
        return by.post("/users/" + user + "/password/reset", "{'new_password': '%s'}", password);
    }

    @Test
    void aResetEndsAllSessionsAndKeepsTokensAndKeys() {
        String user = root.newUser(SENDER);
        Client session = root.login(user, "a word");
        // A session that has changed the password outlives that change, but it must not outlive a reset.
        session.put("/users/me/password", "{'current_password': 'a word', 'new_password': 'forgotten'}")
                .expect(204);
        String token = session.post("/personal-access-tokens", "{'name': 'app'}")
                .expect(200)
                .text("/token");
        String stream = root.newStream().replace("/streams/", "");
        session.post("/access-keys", "{'stream': '%s', 'name': 'app'}", stream).expect(200);
        root.as(user, "forgotten").get("/users/me").expect(200);
        Client manager = root.login(root.newUser(MANAGER), "a word");

        reset(manager, user, "a new word").expect(204);

        session.get("/users/me").refused(401);
        root.as(user, "forgotten").get("/users/me").refused(401);
        root.login(user, "a new word").get("/access-keys").has("/0/name", "app");
        root.as("Bearer " + token).get("/users/me").expect(200);
        manager.get("/users/me").expect(200);
    }

    @Test
    void nobodyResetsTheirOwnPassword() {
        String name = root.newUser(MANAGER);
        Client manager = root.login(name, "a word");
        for (String self :
                List.of("me", name, manager.get("/users/me").at("/id").asString())) {
            assertThat(reset(manager, self, "taken over").refused(403).text()).contains("your own password");
        }
        reset(root, "0", "taken over").refused(403);
        root.as(name, "a word").get("/users/me").expect(200);
    }

    @Test
    void nobodyGainsAPermissionByAReset() {
        Client manager = root.login(root.newUser(MANAGER), "a word");
        String stronger = root.newUser("{'global': {}, 'streams': {'7': {'topics': {'3': {'poll_messages': true}}}}}");
        reset(manager, stronger, "taken over").refused(403);

        Client reader = root.login(root.newUser("{'global': {'read_users': true, 'manage_streams': true}}"), "a word");
        reset(reader, stronger, "taken over").refused(403);
        reset(reader, "absent", "taken over").refused(403);

        String all = "{'global': {'manage_users': true, 'manage_servers': true, 'manage_streams': true}}";
        reset(root.login(root.newUser(all), "a word"), "0", "taken over").refused(403);
        root.as(stronger, "a word").get("/users/me").expect(200);
    }

    @Test
    void aRefusedResetEndsNoSession() {
        String user = root.newUser("null");
        Client session = root.login(user, "a word");
        reset(root, user, "ab").refused(400).has("/field", "new_password");
        root.post("/users/" + user + "/password/reset", "{}").refused(400);
        reset(root, "absent", "a new word").refused(404);
        session.get("/users/me").expect(200);
    }
}
