// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.access.InboxAccess;
import io.keptlog.access.ReadLinks;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.service.inboxes.InboxActivity;
import io.keptlog.service.inboxes.InboxService;
import java.time.Duration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** Inboxes and read links. */
@Configuration(proxyBeanMethods = false)
@Import({InboxService.class, InboxActivity.class, InboxAccess.class, ReadLinks.class})
class InboxesConfiguration {
    /** However many inboxes are called, a server changes the catalog at most this often for them. */
    private static final Duration STORE_ACTIVITY_EVERY = Duration.ofSeconds(5);

    @Bean
    BackgroundWork inboxActivityStore(InboxActivity activity) {
        return BackgroundWork.every("inbox-activity", STORE_ACTIVITY_EVERY, activity::store);
    }
}
