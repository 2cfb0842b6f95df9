// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Whoever works stays logged in, whatever overtakes the renewal of the token. */
class ConsoleSessionIT extends ConsoleFixture {
    /** {@code holdBack(pattern, 'request' or 'reply')} stops the next such request at that point, and returns what lets it go on. */
    private static final String TOOLS = """
            const api = await import('./assets/api.js');
            const session = await import('./assets/session.js');
            const dueForRenewal = () => { session.current().expiry = Date.now() / 1000 + 60; };
            const holdBack = (pattern, point) => {
              const real = window.fetch;
              const [reached, released] = [Promise.withResolvers(), Promise.withResolvers()];
              const stop = (at) => at === point && (reached.resolve(released.resolve), released.promise);
              window.fetch = async (url, options) => {
                if (!pattern.test(url)) return real(url, options);
                window.fetch = real;
                await stop('request');
                const reply = await real(url, options);
                await stop('reply');
                return reply;
              };
              return reached.promise;
            };
            const old = session.current().token;
            """;

    private Object loggedIn(String script) {
        logIn();
        browser.page("/tokens");
        return browser.await(TOOLS + script);
    }

    @Test
    void requestsBeforeAndDuringARenewalSucceed() {
        assertThat(loggedIn("""
                dueForRenewal();
                const slow = holdBack(/streams/, 'request');
                const before = api.get('/streams');
                const goOn = await slow;
                const revoked = holdBack(/refresh-token/, 'reply');
                const renewal = api.renew();
                const answer = await revoked;
                const during = api.post('/streams', {name: 'during-a-renewal'});
                goOn();
                await fetch('ping');
                answer();
                await Promise.all([before, during, renewal]);
                return session.current().token !== old;
                """)).isEqualTo(true);
        client.get("/streams/during-a-renewal").expect(200);
    }

    @Test
    void aLogoutDuringARenewalRevokesTheNewToken() {
        Object renewed = loggedIn("""
                const own = session.current();
                dueForRenewal();
                const revoked = holdBack(/refresh-token/, 'reply');
                const renewal = api.renew();
                const answer = await revoked;
                const logout = api.logOut();
                answer();
                await Promise.all([logout, renewal]);
                return own.token !== old && session.current() === null && own.token;
                """);
        assertThat(renewed).asString().startsWith("ey");
        client.as("Bearer " + renewed).get("/streams").expect(401);
        browser.awaitText(".reason", "You are logged out.");
    }

    @Test
    void aLateRefusalOfAnEarlierSessionAndAWrongPasswordEndNothing() {
        assertThat(loggedIn("""
                const slow = holdBack(/streams/, 'request');
                const late = api.get('/streams').catch((e) => e.status);
                const goOn = await slow;
                await api.logOut();
                await api.logIn('%s', 'a word');
                goOn();
                const status = await late;
                const {id} = await api.get('/users/me');
                const wrong = await api.put(`/users/${id}/password`, {current_password: 'a typo', new_password: 'another'}).catch((e) => e.code);
                return `${status} ${wrong} ${session.current() !== null}`;
                """.formatted(client.newUser("{'global': {}}")))).isEqualTo("401 invalid_credentials true");
    }

    @Test
    void aDuplicatedTabGetsTheRenewedToken() {
        assertThat(loggedIn("""
                const duplicate = await import('./assets/session.js?as-in-another-tab');
                const heard = new Promise((resolve) => { new BroadcastChannel(session.current().channel).onmessage = resolve; });
                dueForRenewal();
                await api.renew();
                await heard;
                return duplicate.current().token !== old && duplicate.current().token === session.current().token;
                """)).isEqualTo(true);
    }

    @Test
    void aWrongClockDoesNotMoveTheRenewal() {
        browser.run("const real = Date.now; Date.now = () => real() - 2 * 3600_000");
        assertThat(((Number) loggedIn("return session.remainingSeconds()")).doubleValue())
                .isBetween(3_000.0, 3_610.0);
    }
}
