// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.DeclaredSecrets;
import io.keptlog.domain.catalog.DeclaredSecrets.Note;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.definitions.ChosenSecrets.Secret;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.commons.codec.digest.DigestUtils;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A file that names a revoked secret is applied without it, and warns. */
class RevokedSecretsTest extends DefinitionsFixture {
    private static final String WITHOUT_PASSWORD = FILE.replace("    password: ${PASSWORD}\n", "");

    private Reply hook() {
        return sqs().http().post("/inboxes/kpin_" + secret, "{}");
    }

    private Reply logIn(String typed) {
        return root.as(null).post("/users/login", "{'username': '%s', 'password': '%s'}", web, typed);
    }

    private void assertKeyAndInboxStayRevoked(String text) {
        assertThat(warnings(apply(text))).hasSize(2).allMatch(warning -> warning.contains("Choose a new one"));
        assertThat(withToken().get("/access-keys").expect(200).json()).isEmpty();
        assertThat(hook().status()).isBetween(401, 404);
    }

    @Test
    void aDeletedUserReturnsOnlyWithANewPassword() {
        String text = "users: {web: {password: '${PASSWORD}'}}";
        apply(text);
        root.delete("/users/" + web).expect(204);

        assertThat(warnings(apply(text.replace("}}", "}, web2: }"))))
                .singleElement()
                .asString()
                .contains(web, "Choose a new password");
        root.delete("/users/" + web + "2").expect(204);
        root.get("/users/" + web).expect(404);

        password = "another long password";
        assertThat(warnings(apply(text))).isEmpty();
        logIn(password).expect(200);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aRollbackUndoesNeitherTheDeletionOfAUserNorAChangeOfPasswordByHand(boolean deleted) {
        String text = "users: {web: {password: '${PASSWORD}'}}";
        String first = password;
        apply(text);
        password = "another long password";
        apply(text);
        if (deleted) {
            root.delete("/users/" + web).expect(204);
        } else {
            root.put(
                            "/users/" + web + "/password",
                            "{'current_password': '%s', 'new_password': 'a password by hand'}",
                            password)
                    .expect(204);
        }

        password = first;
        assertThat(warnings(apply(text))).singleElement().asString().contains("was revoked");
        logIn(first).expect(400);

        password = "a password by hand";
        assertThat(warnings(apply(text))).isEmpty();
        password = first;
        assertThat(warnings(apply(text))).singleElement().asString().contains("was revoked");
        logIn(first).expect(400);
    }

    @Test
    void aRollbackBringsTheReplacedSecretsBack() {
        apply(FILE);
        String firstSecret = secret;
        String firstPassword = password;
        secret = UUID.randomUUID().toString();
        password = "another long password";
        apply(FILE);

        secret = firstSecret;
        password = firstPassword;

        assertThat(warnings(apply(FILE))).isEmpty();
        withToken().get("/access-keys").expect(200);
        hook().expect(200, 201);
        sqs().send("mails", "with the first secret");
        logIn(firstPassword).expect(200);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aDeletedSecretDoesNotWorkInAnotherPlace(boolean recreated) {
        apply(WITHOUT_PASSWORD);
        withToken().delete("/access-keys/main").expect(204);
        root.delete(orders + "/inboxes/hook").expect(204);
        if (recreated) {
            root.delete("/streams/" + shop).expect(204);
            assertKeyAndInboxStayRevoked(WITHOUT_PASSWORD);
        } else {
            assertKeyAndInboxStayRevoked(
                    WITHOUT_PASSWORD.replace("orders:", "other:").replace("id: KEY", "id: OTHER"));
        }
    }

    @Test
    void aRollbackDoesNotBringBackWhatWasDeletedAfterARotation() {
        String first = secret;
        apply(WITHOUT_PASSWORD);
        secret = UUID.randomUUID().toString();
        apply(WITHOUT_PASSWORD);
        withToken().delete("/access-keys/main").expect(204);
        root.delete(orders + "/inboxes/hook").expect(204);

        secret = first;

        assertKeyAndInboxStayRevoked(WITHOUT_PASSWORD);
    }

    /** Applies the file with a new secret, and returns the former one. */
    private String rotate() {
        String former = secret;
        secret = UUID.randomUUID().toString();
        assertThat(warnings(apply(WITHOUT_PASSWORD))).noneMatch(warning -> warning.contains("revoked"));
        return former;
    }

    private void assertRollsBackTo(String former) {
        secret = former;
        assertThat(warnings(apply(WITHOUT_PASSWORD))).noneMatch(warning -> warning.contains("revoked"));
        hook().expect(200, 201);
        withToken().get("/access-keys").expect(200);
        sqs().send("mails", "with a former secret");
    }

    @Test
    void anEntryThatIsMadeAgainDoesNotGoBackToTheSecretsOfTheDeletedOne() {
        apply(WITHOUT_PASSWORD);
        List<String> former = List.of(rotate(), rotate());
        root.delete("/users/" + web).expect(204);
        root.delete(orders + "/inboxes/hook").expect(204);
        rotate();
        String present = secret;

        for (String revoked : former) {
            secret = revoked;
            assertThat(warnings(apply(WITHOUT_PASSWORD)))
                    .filteredOn(warning -> warning.contains("Its present secret stays"))
                    .hasSize(3);
            withToken().get("/access-keys").expect(401);
            assertThat(hook().status()).isBetween(401, 404);
        }
        secret = present;
        sqs().send("mails", "with the present secret");
    }

    @Test
    void aReplacedSecretOfADeletedKeyDoesNotWorkWithAnotherId() {
        apply(WITHOUT_PASSWORD);
        String first = rotate();
        withToken().delete("/access-keys/main").expect(204);
        root.delete(orders + "/inboxes/hook").expect(204);

        secret = first;

        assertKeyAndInboxStayRevoked(WITHOUT_PASSWORD.replace("id: KEY", "id: OTHER"));
    }

    @Test
    void aFileGoesBackSeveralVersionsAndAfterItsStreamOrTopicWasDeleted() {
        apply(WITHOUT_PASSWORD);
        List<String> versions = List.of(rotate(), rotate(), secret);
        versions.forEach(this::assertRollsBackTo);

        root.delete(orders).expect(204);
        assertRollsBackTo(versions.get(0));
        root.delete("/streams/" + shop).expect(204);
        assertRollsBackTo(versions.get(1));
    }

    @Test
    void aReplacedSecretCanServeASecondTokenWhileTheFirstExists() {
        apply(WITHOUT_PASSWORD);
        secret = rotate();

        apply("users: {web: {personal_access_tokens: {former: {secret: 'kpt_${SECRET}'}}}}");

        withToken().get("/access-keys").expect(200);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void anEntryThatReturnedWithItsStreamTakesItsFormerSecretsAlongWhenDeleted(boolean withNewSecret) {
        apply(WITHOUT_PASSWORD);
        List<String> former = List.of(rotate(), secret);
        root.delete("/streams/" + shop).expect(204);
        if (withNewSecret) {
            rotate();
        } else {
            assertRollsBackTo(secret);
        }
        withToken().delete("/access-keys/main").expect(204);
        root.delete(orders + "/inboxes/hook").expect(204);

        for (String revoked : former) {
            secret = revoked;
            assertKeyAndInboxStayRevoked(WITHOUT_PASSWORD);
        }
    }

    @Test
    void aSecretThatWasDeletedWithOneTokenDoesNotReturnToAnother() {
        String tokens = "users: {web: {personal_access_tokens: {one: {secret: 'kpt_${SECRET}'}%s}}}";
        String first = secret;
        apply(tokens.formatted(""));
        secret = UUID.randomUUID().toString();
        apply(tokens.formatted(""));
        String both = tokens.replace("${SECRET}", "${SECRET}-one").formatted(", two: {secret: 'kpt_${SECRET}'}");
        secret = first;
        apply(both);
        secret = UUID.randomUUID().toString();
        apply(both);
        withToken().delete("/personal-access-tokens/two").expect(204);

        secret = first;

        assertThat(warnings(apply(both))).singleElement().asString().contains("two was revoked");
        withToken().get("/access-keys").expect(401);
    }

    @Test
    void secretsThatWentWithTheirStreamOrTopicReturn() {
        apply(WITHOUT_PASSWORD);
        for (String deleted : List.of(orders, "/streams/" + shop)) {
            root.delete(deleted).expect(204);

            assertThat(warnings(apply(WITHOUT_PASSWORD))).noneMatch(warning -> warning.contains("revoked"));

            hook().expect(200, 201);
            assertThat(withToken().get("/access-keys").expect(200).json()).hasSize(1);
        }
    }

    @Test
    void withoutItsMasterSecretAKeyTakesItsPresentSecretAgain() {
        apply(WITHOUT_PASSWORD);
        catalog.change(state -> {
            UserEntry user = state.findUser(new Identifier.Name(web));
            AccessKeyEntry key = user.accessKeys().get("main");
            var unreadable = new AccessKeyEntry(
                    key.name(),
                    key.id(),
                    key.streamId(),
                    key.secretSalt(),
                    "00000000",
                    key.createdAtMicros(),
                    key.expiryAtMicros(),
                    key.chosenSecret());
            UserEntry changed = user.with(unreadable, state.streams().keySet());
            return new CatalogChange.DefinitionsApplied(List.of(), List.of(), List.of(changed), state.definitions());
        });

        assertThat(apply(WITHOUT_PASSWORD).text()).contains("encrypted again");
        sqs().send("mails", "with the present secret");
    }

    @Test
    void keysMayShareASecretAndChangeTheirIds() {
        apply(WITHOUT_PASSWORD);
        String second =
                "users: {web: {access_keys: {main: {stream: shop, id: KEYweb, secret: '${SECRET}'}, second: {stream: shop, id: %sweb, secret: '${SECRET}'}}}}";
        for (String id : List.of("ONE", "TWO", "ONE")) {
            assertThat(apply(second.formatted(id)).at("/changes")).hasSize(1);
        }
        withToken().delete("/access-keys/second").expect(204);
        assertThat(warnings(apply(second.formatted("ONE")))).hasSize(1);
        sqs().send("mails", "with the first key");
    }

    /** Leaves the catalog with the marks that 0.4.0 has for the file's secrets, and no others. */
    private void markAsRelease040() {
        int streamId = ordersTopic().streamId();
        List<String> marks = Stream.of(
                        streamId + "/KEY" + web + "/" + secret,
                        streamId + "/" + ordersTopic().id() + "/" + DigestUtils.sha256Hex("kpin_" + secret),
                        DigestUtils.sha256Hex("kpt_" + secret))
                .map(identity -> DigestUtils.sha256Hex(identity).substring(0, 16))
                .toList();
        catalog.change(state -> new CatalogChange.DefinitionsApplied(
                List.of(), List.of(), List.of(), state.definitions().withSecrets(marks)));
    }

    @Test
    void aFileOfAnEarlierReleaseCanBeRolledBackToAndDeclaredAgain() {
        apply(WITHOUT_PASSWORD);
        markAsRelease040();
        assertRollsBackTo(rotate());

        markAsRelease040();
        root.delete("/streams/" + shop).expect(204);
        assertRollsBackTo(secret);
    }

    @Test
    void whatAnEarlierReleaseKnewAsRevokedStaysSoEverywhere() {
        apply(WITHOUT_PASSWORD.replaceAll("(?m)^ *(main|hook|access_keys|inboxes):.*\n", ""));
        markAsRelease040();

        assertKeyAndInboxStayRevoked(WITHOUT_PASSWORD);
        root.delete("/streams/" + shop).expect(204);
        assertKeyAndInboxStayRevoked(WITHOUT_PASSWORD);
    }

    @Test
    void aKeyThatReturnedWithAnotherIdTakesItsFormerSecretAlongWhenDeleted() {
        apply(WITHOUT_PASSWORD);
        root.delete("/streams/" + shop).expect(204);
        String first = secret;
        secret = UUID.randomUUID().toString();
        apply(WITHOUT_PASSWORD.replace("id: KEY", "id: OTHER"));
        withToken().delete("/access-keys/main").expect(204);
        root.delete(orders + "/inboxes/hook").expect(204);

        secret = first;

        assertKeyAndInboxStayRevoked(WITHOUT_PASSWORD);
    }

    @Test
    void deletingAUserRevokesTheKeysThatWentWithTheirStream() {
        apply(WITHOUT_PASSWORD);
        root.delete("/streams/" + shop).expect(204);
        root.delete("/users/" + web).expect(204);

        assertThat(warnings(apply(WITHOUT_PASSWORD))).anyMatch(warning -> warning.contains("main was revoked"));

        assertThat(catalog.state().credentials().userOfKey("KEY" + web)).isNull();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void anInboxThatWasMadeAgainByHandTakesTheDeclaredSecretAlongWhenDeleted(boolean renamed) {
        apply(WITHOUT_PASSWORD);
        root.delete(orders).expect(204);
        String name = renamed ? shop + "-new" : shop;
        root.put("/streams/" + shop, "{'name': '%s'}", name).expect(204);
        apply("streams: {%s: {topics: {orders: }}}".formatted(renamed ? "shop-new" : "shop"));
        root.post(Client.topic(name, "orders") + "/inboxes", "{'name': 'hook'}").expect(200);
        root.delete(Client.topic(name, "orders") + "/inboxes/hook").expect(204);
        root.delete("/streams/" + name).expect(204);

        assertThat(warnings(apply(WITHOUT_PASSWORD))).anyMatch(warning -> warning.contains("hook was revoked"));

        assertThat(hook().status()).isBetween(401, 404);
    }

    @Test
    void renamingAUserRevokesNothingButDeletingItThenDoes() {
        String text = "name: shop\nusers: {web: {password: '${PASSWORD}'}}";
        apply(text);
        root.put("/users/" + web, "{'username': '%s'}", web + "2").expect(204);
        assertThat(warnings(apply(text))).isEmpty();
        logIn(password).expect(200);
        root.put("/users/" + web, "{'username': '%s'}", web + "3").expect(204);

        root.delete("/users/" + web + "2").expect(204);
        root.delete("/users/" + web + "3").expect(204);

        for (String name : List.of("web", "web2", "web3")) {
            assertThat(warnings(apply(text.replace("web", name))))
                    .singleElement()
                    .asString()
                    .contains("not created again");
        }
    }

    @Test
    void aSecretThatRelease040NotedAndThatIsNotInUseIsRevoked() {
        Secret token = Secret.ofToken(catalog.state().users().get(UserEntry.ROOT_ID), "worker", "digest");
        List<String> notes = List.of(token.markOf040());

        var later = new ChosenSecrets(AppliedDefinitions.NONE.withSecrets(notes), 0, warning -> {});

        assertThat(later.isRevoked(token)).isTrue();
    }

    @Test
    void anApplicantPushesOutOnlyItsOwnNotes() {
        var notes = new DeclaredSecrets(AppliedDefinitions.NONE);
        String password = DeclaredSecrets.passwordOf("other");
        notes.add(new Note(true, 1, "token/", "token/", "first"));
        notes.add(new Note(true, 1, password, password, "hash"));
        notes.add(new Note(false, 2, "token/", "token/", "first"));
        for (int i = 0; i < 11_000; i++) {
            String holder = i < 9_000 ? "token/" : DeclaredSecrets.passwordOf("user" + i);
            notes.add(new Note(false, 2, holder, holder, "mark" + i));
        }

        List<String> stored = notes.texts();

        var later = new DeclaredSecrets(AppliedDefinitions.NONE.withSecrets(stored));
        assertThat(stored).hasSize(10_000);
        assertThat(later.marks(Note::revoked)).containsExactlyInAnyOrder("first", "hash");
        assertThat(later.marks(note -> true)).contains("mark1", "mark10999").doesNotContain("mark0", "mark9000");
    }

    @Test
    void onlyTheNewestPasswordsOfAUserAreKept() {
        var notes = new DeclaredSecrets(AppliedDefinitions.NONE);
        for (int i = 0; i < 12; i++) {
            String holder = DeclaredSecrets.passwordOf(i == 0 ? "other" : "web");
            notes.add(new Note(true, 0, holder, holder, "hash " + i));
        }

        assertThat(notes.texts()).hasSize(11);
        assertThat(notes.revokedPasswords("web")).hasSize(10).doesNotContain("hash 1");
        assertThat(notes.revokedPasswords("other")).containsExactly("hash 0");
    }
}
