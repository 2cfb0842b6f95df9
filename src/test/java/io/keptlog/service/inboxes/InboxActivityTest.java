// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.inboxes;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.InboxEntry.Activity;
import io.keptlog.domain.catalog.InboxEntry.Settings;
import io.keptlog.service.Micros;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.inboxes.InboxService.Inbox;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Two brokers that share a catalog. */
class InboxActivityTest {
    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    private final InboxService inboxes = new InboxService(server.catalogStore, server.clock);
    private final InboxActivity here = new InboxActivity(server.catalogStore, server.clock);
    private final InboxActivity there = new InboxActivity(server.catalogStore, server.clock);

    @BeforeEach
    void aTopic() {
        server.aTopic(1, Map.of());
    }

    private Inbox create() {
        return inboxes.create(id(0), id(0), "hook", 0, new Settings(null, null, List.of(), null))
                .inbox();
    }

    private Inbox current() {
        return inboxes.list(id(0), id(0)).getFirst();
    }

    @Test
    void theFirstCallIsStoredAtOnceAndLaterOnesOnceAMinute() {
        here.called(create(), null);
        here.store();
        assertThat(there.of(current()).calledAtMicros()).isEqualTo(Micros.now(server.clock));

        server.passes(Duration.ofSeconds(30));
        here.called(current(), new KeptlogException(ErrorCode.BAD_REQUEST, "Why."));
        CatalogState before = server.catalogStore.state();
        here.store();
        assertThat(server.catalogStore.state()).isSameAs(before);
        assertThat(here.of(current()).refusal().reason()).isEqualTo("Why.");

        server.passes(Duration.ofSeconds(30));
        there.called(current(), null);
        here.store();
        assertThat(there.of(current()))
                .isEqualTo(new Activity(
                        Micros.now(server.clock), here.of(current()).refusal()));
    }

    @Test
    void aClockThatWasAheadHidesNoLaterRefusal() {
        server.passes(Duration.ofDays(365));
        here.called(create(), new KeptlogException(ErrorCode.BAD_REQUEST, "Earlier."));
        here.store();
        server.passes(Duration.ofDays(-365));
        here.called(current(), new KeptlogException(ErrorCode.BAD_REQUEST, "Later."));
        here.store();
        assertThat(there.of(current()).calledAtMicros()).isEqualTo(Micros.now(server.clock));
        assertThat(there.of(current()).refusal().reason()).isEqualTo("Later.");
    }

    @Test
    void aNewInboxDoesNotInheritTheCallsOfItsName() {
        here.called(create(), null);
        inboxes.delete(id(0), id(0), "hook");
        create();
        here.store();
        assertThat(here.of(current())).isEqualTo(Activity.NONE);
    }
}
