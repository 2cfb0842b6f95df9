// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.TestIssuer;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The console with a small issuer. checks/identity.py signs in at Keycloak. */
class ConsoleSignInIT extends ConsoleFixture {
    @Test
    void aPersonSignsInChoosesAUserAndStaysUntilTheIdentityIsRemoved(@TempDir Path data) {
        try (var issuer = new TestIssuer();
                var own = ServerProcess.start(
                        data,
                        "--keptlog.issuers.company.url=" + issuer.url(),
                        "--keptlog.issuers.company.audience=keptlog",
                        "--keptlog.issuers.company.console-client-id=console")) {
            browser.visit(own.port());
            browser.button("Sign in with company");
            browser.awaitText(".reason", "not accepted");
            assertThat(issuer.asked).containsEntry("audience", "keptlog");
            browser.screenshot("sign-in");
            issuer.refusals.add("invalid_client");
            browser.button("Sign in with company");
            browser.awaitText(".reason", "does not support a client secret");
            browser.address("?code=1&state=of-another-tab");
            browser.awaitText(".reason", "not started in this tab");

            own.client()
                    .post(
                            "/users",
                            "{'username': 'admins', 'permissions': {'global': {'manage_users': true}}, 'identities': [{'issuer': 'company', 'claims': {'sub': 'ann'}}]}")
                    .expect(200);
            browser.button("Sign in with company");
            browser.find(".who", "admins");
            browser.awaitTrue("return location.search === ''");
            browser.page("/groups");
            browser.awaitText(".empty", "No queues that you may see");
            ConsoleStepsIT.tryToRemoveOwnManageUsers(browser, own.client(), "admins");
            browser.button("dialog", "Cancel");
            createViewers();
            own.client().get("/users/viewers").has("/identities/0/claims/sub", "ann");

            browser.button("Log out");
            browser.button("Sign in with company");
            browser.choose("user", "admins");
            browser.button("Continue");
            browser.find(".who", "admins");

            change("{renewAt: 0}");
            Await.until("the token is renewed early", Duration.ofMinutes(1), () -> issuer.refreshes.get() == 1);
            browser.awaitTrue("return JSON.parse(sessionStorage['keptlog.session']).renewAt > 0");
            issuer.renewsWithoutToken = true;
            change("{renewAt: 0}");
            browser.awaitTrue("return JSON.parse(sessionStorage['keptlog.session']).renewAt > 0");
            issuer.renewsWithoutToken = false;

            change("{renewAt: 0, expiry: 0, token: 'expired'}");
            browser.page("/users/admins");
            browser.awaitText("main", "sub=ann");
            assertThat(issuer.refreshes).hasValue(3);
            // The console believes that this token is still valid, so only the server's 401 can make it renew.
            change("{token: 'refused'}");
            browser.awaitText("main", "sub=ann");
            assertThat(issuer.refreshes).hasValue(4);
            // The token lasts an hour from now, although its iat lies five minutes back.
            browser.awaitTrue(
                    "const {expiry, token} = JSON.parse(sessionStorage['keptlog.session']);"
                            + " return Math.abs(expiry - JSON.parse(atob(token.split('.')[1].replaceAll('-', '+').replaceAll('_', '/'))).exp) < 1");
            browser.screenshot("identities");

            browser.button("Remove");
            browser.awaitText("dialog", "This is your own user.");
            browser.button("dialog", "Remove");
            browser.awaitText(".reason", "Log in again");
            browser.find("button", "Sign in with company");
        } finally {
            browser.visit(server.port());
        }
    }

    private static void createViewers() {
        browser.page("/users");
        browser.button("Create user");
        browser.type("username", "viewers");
        browser.click("dialog summary", "Outside identity");
        browser.type("issuer", "company");
        browser.type("claims", "sub=ann");
        browser.button("dialog", "Create");
        browser.find("h1", "viewers");
    }

    /** Opens the console again, with these members in its stored session. */
    private static void change(String members) {
        browser.run(
                "const k = 'keptlog.session'; sessionStorage[k] = JSON.stringify({...JSON.parse(sessionStorage[k]), ..."
                        + members + "})");
        browser.reload();
    }
}
