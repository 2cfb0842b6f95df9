// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.AutoConfigurationImportFilter;
import org.springframework.boot.autoconfigure.AutoConfigurationMetadata;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/**
 * Stops the start on an older Spring Boot, before the libraries of the two versions clash with an error that points elsewhere. It must use only what
 * Spring Boot 3 has too.
 */
final class BootVersionCheck implements AutoConfigurationImportFilter {
    /** Its class cannot be loaded on Spring Boot 3. */
    private static final String CONFIGURATION = "io.keptlog.spring.KeptlogAutoConfiguration";

    @Override
    public boolean[] match(@Nullable String[] candidates, AutoConfigurationMetadata metadata) {
        String version = SpringBootVersion.getVersion();
        if (version.matches("[123]\\..*") && Arrays.asList(candidates).contains(CONFIGURATION)) {
            throw new TooOld(version);
        }
        boolean[] all = new boolean[candidates.length];
        Arrays.fill(all, true);
        return all;
    }

    static final class TooOld extends IllegalStateException {
        private static final long serialVersionUID = 1;

        TooOld(String version) {
            super("keptlog-spring-boot-starter needs Spring Boot 4, but this application runs on " + version + ".");
        }
    }

    static final class Analyzer extends AbstractFailureAnalyzer<TooOld> {
        @Override
        protected FailureAnalysis analyze(Throwable failure, TooOld cause) {
            return new FailureAnalysis(
                    cause.getMessage(),
                    "Upgrade Spring Boot, or replace the starter by io.keptlog:keptlog-client, which needs no Spring.",
                    cause);
        }
    }
}
