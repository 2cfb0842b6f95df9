// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.metrics.ExpiryGauge;
import io.keptlog.service.status.Certificates;
import io.keptlog.service.status.UserAttention;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.InstantSource;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Announces the end of certificates and credentials. */
@Configuration(proxyBeanMethods = false)
class ExpiryConfiguration {
    @Bean
    Certificates certificates() {
        return new Certificates(InstantSource.system());
    }

    @Bean
    SmartInitializingSingleton expiryGauges(MeterRegistry registry, Certificates certificates, UserAttention users) {
        return () -> {
            ExpiryGauge.watch(registry, "certificate", () -> certificates.timeLeft(Certificates.Kind.CERTIFICATE));
            ExpiryGauge.watch(registry, "authority", () -> certificates.timeLeft(Certificates.Kind.AUTHORITY));
            ExpiryGauge.watch(registry, "credential", users::timeLeft);
        };
    }
}
