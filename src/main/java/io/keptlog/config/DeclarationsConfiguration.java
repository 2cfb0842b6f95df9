// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import com.github.benmanes.caffeine.cache.Ticker;
import io.keptlog.service.FormatGate;
import io.keptlog.service.declarations.DeclarationService;
import io.keptlog.service.workers.LiveDeclarations;
import io.keptlog.service.workers.WorkerService;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import java.util.Optional;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** What the code of workers declares for their groups. */
@Configuration(proxyBeanMethods = false)
@Import(DeclarationService.class)
class DeclarationsConfiguration {
    @Bean
    LiveDeclarations liveDeclarations(WorkerService workers, Catalog catalog, Optional<AllBrokers> brokers) {
        return new LiveDeclarations(
                workers, new FormatGate(catalog), brokers.orElse(AllBrokers.ONLY_THIS), Ticker.systemTicker());
    }
}
