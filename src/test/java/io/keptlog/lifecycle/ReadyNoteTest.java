// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.service.status.DiskProbeCache;
import io.keptlog.service.status.RecoveryService;
import io.keptlog.settings.KeptlogProperties;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.support.GenericApplicationContext;

class ReadyNoteTest {
    /** Spring ends the server if a listener of this event throws. */
    @Test
    @Tag("long")
    void aBrokerThatIsReadyStaysUpWhenZooKeeperDoesNotAnswer() {
        RecoveryService recovery = mock();
        when(recovery.openReports())
                .thenThrow(new KeptlogException(ErrorCode.QUORUM_UNAVAILABLE, "The metadata store cannot be read."));
        var note = new ReadyNote(
                new Binder().bindOrCreate("keptlog", KeptlogProperties.class), mock(DiskProbeCache.class), recovery);

        try (var context = new GenericApplicationContext()) {
            context.refresh();
            var ready = new ApplicationReadyEvent(mock(SpringApplication.class), new String[0], context, Duration.ZERO);
            assertThatCode(() -> note.onApplicationEvent(ready)).doesNotThrowAnyException();
        }
        verify(recovery).openReports();
    }
}
