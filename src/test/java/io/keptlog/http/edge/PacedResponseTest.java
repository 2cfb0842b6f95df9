// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import jakarta.servlet.ServletOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.springframework.mock.web.DelegatingServletOutputStream;
import org.springframework.mock.web.MockHttpServletResponse;

class PacedResponseTest {
    private final AtomicLong nanos = new AtomicLong(Long.MAX_VALUE - 5);
    private final Semaphore turns = new Semaphore(1);
    private final MockHttpServletResponse response = new MockHttpServletResponse();

    /** Each write takes this long. */
    private OutputStream slowBy(Duration time) throws IOException {
        return new PacedResponse(response, turns, () -> nanos.getAndAdd(time.toNanos())).getOutputStream();
    }

    @Test
    void aReplyThatIsTakenTooSlowlyBreaksOffAfterItsGrace() throws IOException {
        OutputStream out = slowBy(Duration.ofMillis(PacedResponse.REPLY_GRACE_MILLIS / 2));
        out.write(new byte[1000]);
        out.write(new byte[1000]);
        assertThatThrownBy(() -> out.write(new byte[1000])).isInstanceOf(SocketTimeoutException.class);
    }

    @Test
    void aReplyMayTakeAsLongAsItsClientIsFastEnough() throws IOException {
        OutputStream out = slowBy(Duration.ofSeconds(1));
        for (int i = 0; i < 100; i++) {
            out.write(new byte[PacedResponse.REPLY_MIN_BYTES_PER_SECOND]);
        }
        assertThat(response.getContentAsByteArray()).hasSize(100 * PacedResponse.REPLY_MIN_BYTES_PER_SECOND);
    }

    @Test
    void aLongReplyHoldsItsTurnOnlyWhileItIsProduced() throws IOException {
        try (var paced = new PacedResponse(response, turns, nanos::get)) {
            OutputStream out = paced.getOutputStream();
            out.write(new byte[PacedResponse.REPLY_SHORT_BYTES]);
            assertThat(turns.availablePermits()).as("after a short reply").isOne();
            out.write(1);
            assertThat(turns.availablePermits())
                    .as("while the next part is produced")
                    .isZero();
            out.flush();
            assertThat(turns.availablePermits()).as("after a flush").isOne();
            out.write(1);
            assertThat(turns.availablePermits()).isZero();
        }
        assertThat(turns.availablePermits()).as("after the end").isOne();
    }

    @Test
    void aLongReplyHoldsNoTurnWhileItWaitsForItsClient() throws IOException {
        var waiting = new MockHttpServletResponse() {
            @Override
            public ServletOutputStream getOutputStream() {
                return new DelegatingServletOutputStream(new OutputStream() {
                    @Override
                    public void write(int oneByte) {
                        assertThat(turns.availablePermits()).isOne();
                    }
                });
            }
        };
        try (var paced = new PacedResponse(waiting, turns, nanos::get)) {
            OutputStream out = paced.getOutputStream();
            out.write(new byte[PacedResponse.REPLY_SHORT_BYTES + 1]);
            assertThat(turns.availablePermits()).isZero();
            out.write(1);
        }
    }
}
