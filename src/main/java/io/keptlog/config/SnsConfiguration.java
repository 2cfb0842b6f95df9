// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.ComputePlaces;
import io.keptlog.service.sns.CopyWriter;
import io.keptlog.service.sns.FailingQueues;
import io.keptlog.service.sns.SequenceLogs;
import io.keptlog.service.sns.SnsActivity;
import io.keptlog.service.sns.SnsAttention;
import io.keptlog.service.sns.SnsPublisher;
import io.keptlog.service.sns.SnsRules;
import io.keptlog.service.sns.SnsTopics;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionOwners;
import java.util.Optional;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** SNS topics. */
@Configuration(proxyBeanMethods = false)
@Import({
    SnsRules.class,
    SnsTopics.class,
    CopyWriter.class,
    SequenceLogs.class,
    FailingQueues.class,
    SnsActivity.class,
    SnsAttention.class
})
class SnsConfiguration {
    @Bean
    SnsPublisher snsPublisher(
            Catalog catalog,
            Optional<PartitionOwners> owners,
            CopyWriter copies,
            SequenceLogs sequences,
            SnsActivity activity,
            ComputePlaces places,
            KeptlogProperties properties) {
        return new SnsPublisher(catalog, owners, copies, sequences, activity, places, properties.writeTimeout());
    }
}
