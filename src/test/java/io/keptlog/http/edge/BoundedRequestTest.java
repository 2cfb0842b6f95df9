// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Limits;
import io.keptlog.service.Refusal;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.springframework.mock.web.MockHttpServletRequest;

class BoundedRequestTest {
    private static final int SIZE = 1 << 20;

    private static final BoundedRequest.Bounds OF_BODY = BoundedRequest.Bounds.ofBody(SIZE);

    private final AtomicLong nanos = new AtomicLong(Long.MAX_VALUE - 5);

    private InputStream body(int size, BoundedRequest.Bounds bounds) throws IOException {
        var request = new MockHttpServletRequest();
        request.setContent(new byte[size]);
        return new BoundedRequest(request, new BoundedRequest.SizeAndSpeed(bounds, nanos::get)).getInputStream();
    }

    private void pass(Duration time) {
        nanos.addAndGet(time.toNanos());
    }

    @Test
    void aLargeBodyThatTricklesIsGivenUpAfterItsGrace() throws IOException {
        InputStream in = body(SIZE, OF_BODY);
        assertThat(in.read(new byte[1000])).isEqualTo(1000);
        pass(Duration.ofMillis(BoundedRequest.BODY_GRACE_MILLIS));
        assertThat(in.read(new byte[1000])).as("within its grace").isEqualTo(1000);
        pass(Duration.ofSeconds(1));
        Refusal.expect(ErrorCode.REQUEST_TIMEOUT, () -> in.read(new byte[1000]));
    }

    @Test
    void aLargeBodyMayTakeAsLongAsItIsFastEnough() throws IOException {
        InputStream in = body(SIZE, OF_BODY);
        for (int i = 0; i < SIZE / 8192; i++) {
            pass(Duration.ofSeconds(1));
            assertThat(in.readNBytes(8192)).hasSize(8192);
        }
        assertThat(in.read()).isEqualTo(-1);
    }

    @Test
    void aSmallBodyThatTricklesIsGivenUpAsWell() throws IOException {
        InputStream in = body(1000, OF_BODY);
        assertThat(in.read()).isZero();
        pass(Duration.ofMillis(BoundedRequest.BODY_GRACE_MILLIS + 1));
        Refusal.expect(ErrorCode.REQUEST_TIMEOUT, in::read);
    }

    @Test
    void aBodyWithoutALoginHasADeadlineWhateverItsSpeed() throws IOException {
        InputStream in = body(BoundedRequest.ANONYMOUS_BODY_MAX_BYTES, BoundedRequest.Bounds.ANONYMOUS);
        pass(Duration.ofMillis(BoundedRequest.ANONYMOUS_BODY_MAX_MILLIS));
        assertThat(in.readNBytes(BoundedRequest.ANONYMOUS_BODY_MAX_BYTES - 1))
                .hasSize(BoundedRequest.ANONYMOUS_BODY_MAX_BYTES - 1);
        pass(Duration.ofMillis(1));
        Refusal.expect(ErrorCode.REQUEST_TIMEOUT, in::read);
    }

    @Test
    void aLineThatIsLongerThanABatchIsToldBeforeItNeedsTheRoomAndShortLinesAreNot() throws IOException {
        var told = new AtomicLong();
        for (int lineBytes : new int[] {10_000, Limits.NDJSON_BATCH_BYTES + 1}) {
            byte[] lines = new byte[2 * Limits.NDJSON_BATCH_BYTES + 2];
            for (int end = lineBytes - 1; end < lines.length; end += lineBytes) {
                lines[end] = '\n';
            }
            var request = new MockHttpServletRequest();
            request.setContent(lines);
            InputStream in =
                    new BoundedRequest(request, new BoundedRequest.LineLength(told::incrementAndGet)).getInputStream();
            assertThat(told).hasValue(0);
            int read = 0;
            while (read < Limits.NDJSON_BATCH_BYTES) {
                read += in.read(new byte[Limits.NDJSON_READ_BYTES]);
            }
        }
        assertThat(told).hasPositiveValue();
    }
}
