// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.config.ServerConfiguration;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.boot.context.properties.ConfigurationPropertiesBinding;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.util.unit.DataSize;

class SettingUnitsTest {
    private final ApplicationContextRunner runner =
            new ApplicationContextRunner().withUserConfiguration(Settings.class);

    @EnableConfigurationProperties(KeptlogProperties.class)
    static class Settings {
        @Bean
        @ConfigurationPropertiesBinding
        static SettingUnits units() {
            return ServerConfiguration.settingUnits();
        }
    }

    @Test
    void settingsTakeTheUnitsOfTheApiAndKeepThoseOfSpring() {
        runner.withPropertyValues(
                        "keptlog.retention-interval=1.5h",
                        "keptlog.scrub.every=2 weeks",
                        "keptlog.scrub.rate=4M",
                        "keptlog.max-request-body=1Mi",
                        "keptlog.flush-age=1m",
                        "keptlog.write-timeout=500ms")
                .run(context -> {
                    KeptlogProperties settings = context.getBean(KeptlogProperties.class);
                    assertThat(settings.retentionInterval()).isEqualTo(Duration.ofMinutes(90));
                    assertThat(settings.scrub().every()).isEqualTo(Duration.ofDays(14));
                    assertThat(settings.scrub().rate()).isEqualTo(DataSize.parse("4MB"));
                    assertThat(settings.maxRequestBody()).isEqualTo(DataSize.ofMegabytes(1));
                    assertThat(settings.flushAge()).isEqualTo(Duration.ofMinutes(1));
                    assertThat(settings.writeTimeout()).isEqualTo(Duration.ofMillis(500));
                });
    }

    @Test
    void anUnknownUnitStopsTheStart() {
        runner.withPropertyValues("keptlog.flush-age=1 fortnight")
                .run(context -> assertThat(context).getFailure().hasCauseInstanceOf(BindException.class));
    }
}
