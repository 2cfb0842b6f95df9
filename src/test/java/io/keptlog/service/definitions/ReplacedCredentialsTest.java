// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A list in a file replaces the tokens and keys that a file has made, and revokes none of their secrets. */
@ServerTest
class ReplacedCredentialsTest extends DefinitionsFixture {
    private static final String RENAMED = FILE.replace("worker: {secret: \"kpt_", "next: {secret: \"kpt_2")
            .replace("main: {stream: shop, id: KEYweb", "next: {stream: shop, id: NEXTweb");

    private List<String> names(String list) {
        return root.get("/users/" + web + list).expect(200).json().findValuesAsString("name");
    }

    @Test
    void aReplacedTokenAndKeyStopWorkingUntilARollback() {
        apply(FILE);
        root.post("/users/" + web + "/personal-access-tokens", "{'name': 'by-hand'}")
                .expect(200);
        root.post("/users/" + web + "/access-keys", "{'name': 'by-hand', 'stream': '%s'}", shop)
                .expect(200);

        assertThat(send(root, file(RENAMED), true).at("/changes").findValuesAsString("action"))
                .containsExactly("delete", "delete", "create", "create");
        withToken().get("/users/me").expect(200);
        Reply renamed = apply(RENAMED);
        assertThat(renamed.at("/undeclared").findValuesAsString("name")).doesNotContain(web + "/worker", web + "/main");
        withToken().get("/users/me").refused(401);
        assertThat(names("/personal-access-tokens")).containsExactlyInAnyOrder("by-hand", "next");
        assertThat(names("/access-keys")).containsExactlyInAnyOrder("by-hand", "next");

        assertThat(warnings(apply(FILE))).isEmpty();
        withToken().get("/users/me").expect(200);
        sqs().send("mails", "with the restored key");
        root.as("Bearer kpt_2" + secret).get("/users/me").refused(401);
    }

    @Test
    void aRenamedEntryMayKeepItsSecret() {
        apply(FILE);
        apply(FILE.replace("worker: {secret", "next: {secret").replace("main: {stream", "next: {stream"));
        withToken().get("/users/me").expect(200);
        sqs().send("mails", "with the renamed key");
        assertThat(names("/access-keys")).containsExactly("next");
    }

    @Test
    void anEmptyListDropsAllAndAMissingListNone() {
        apply(FILE);
        apply("users: {web: {personal_access_tokens: {}}}");
        assertThat(names("/personal-access-tokens")).isEmpty();
        assertThat(names("/access-keys")).containsExactly("main");
    }
}
