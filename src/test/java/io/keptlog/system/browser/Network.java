// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import java.util.List;

/** Stands between the console and its server, until the page is loaded again. It lists the writes, and delays or loses what a test chooses. */
final class Network {
    private static final String INSTALL =
            """
            const real = window.fetch;
            const network = window.network = {writes: [], pending: 0, inFlight: 0, held: null, lose: null};
            const send = async (url, options) => {
              network.inFlight += 1;
              try {
                const reply = await real(url, options);
                await reply.clone().arrayBuffer();
                return reply;
              } finally {
                network.inFlight -= 1;
              }
            };
            window.fetch = async (url, options) => {
              const path = new URL(url).pathname;
              const writes = options.method !== 'GET' && !/"dry_run":true/.test(options.body) && !path.endsWith('/lookup');
              const lose = writes ? network.lose : null;
              if (writes) {
                network.lose = null;
                network.pending += 1;
              }
              try {
                await network.held?.promise;
                const reply = lose === 'request' ? null : await send(url, options);
                if (writes) {
                  network.writes.push(`${options.method} ${path} ${reply?.status ?? 'lost'}`);
                }
                if (lose !== null) {
                  throw new TypeError('Failed to fetch');
                }
                return reply;
              } finally {
                network.pending -= writes ? 1 : 0;
              }
            };
            """;

    private final Browser browser;

    Network(Browser browser) {
        this.browser = browser;
        browser.run(INSTALL);
    }

    /** The server gets the next write, but the console does not get its reply. */
    void loseNextReply() {
        browser.run("network.lose = 'reply'");
    }

    void loseNextWrite() {
        browser.run("network.lose = 'request'");
    }

    /** Holds all requests back while the action runs, so that no reply changes the page meanwhile. */
    void slowDuring(Runnable action) {
        browser.run("network.held = Promise.withResolvers()");
        try {
            browser.awaitTrue("return network.inFlight === 0");
            action.run();
        } finally {
            browser.run("network.held.resolve(); network.held = null");
        }
    }

    /** Waits until no button is busy, no page is loading and no request is under way. */
    void awaitRest() {
        browser.awaitTrue(
                "return network.pending + network.inFlight === 0 && !document.querySelector('button[aria-disabled=true], main[aria-busy]')");
    }

    void awaitWrite() {
        browser.awaitTrue("return network.writes.length > 0");
    }

    /** Returns the writes since the last call, each as its method, its path and the status of its reply. */
    List<String> takeWrites() {
        awaitRest();
        return ((List<?>) browser.run("return network.writes.splice(0)"))
                .stream().map(String::valueOf).toList();
    }
}
