// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import io.keptlog.Keptlog;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.lifecycle.DevelopmentServer;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplication;

class ConsoleDevelopmentIT extends ConsoleFixture {
    @Test
    void theConsoleOfAServerForDevelopmentOpensWithoutALoginAndSaysSo(@TempDir Path data) {
        SpringApplication application = Keptlog.application();
        new DevelopmentServer(new DevelopmentMode(Set.of()), "127.0.0.1", 0, data, null).configure(application);
        try (var own = application.run()) {
            browser.run("location.assign('http://127.0.0.1:"
                    + own.getEnvironment().getRequiredProperty("local.server.port") + "/')");

            browser.find(".who", "iggy");
            browser.awaitText(".development", "Anybody");
            browser.screenshot("development");
            // The page would complain of a server that has stopped.
            browser.openAsAStranger();
        }
    }
}
