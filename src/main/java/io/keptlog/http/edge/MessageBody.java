// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.Caller;
import io.keptlog.domain.Limits;
import io.keptlog.http.edge.BoundedRequest.Bounds;
import io.keptlog.http.edge.BoundedRequest.LineLength;
import io.keptlog.http.edge.BoundedRequest.SizeAndSpeed;
import io.keptlog.http.edge.BoundedRequest.Watch;
import jakarta.servlet.ServletInputStream;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import java.io.Closeable;
import java.io.IOException;
import java.util.Objects;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.springframework.web.util.WebUtils;

/**
 * A request whose messages may need more memory than its length shows, because they are compressed or split. Its share of the {@link RequestBudget}
 * grows while it is read, and its input stream gives the decoded bytes. Used by one thread.
 */
public final class MessageBody extends HttpServletRequestWrapper implements Closeable {
    /** The array of a body of unknown length grows by this factor. */
    private static final int GROWTH = 4;

    /** What was parsed from such a body is part of the price of a request that waits. */
    private static final int SMALL_BYTES = 1 << 10;

    private final HttpServletRequest request;
    private final HttpSettings settings;
    private final RequestBudget budget;
    private final Caller caller;
    private final @Nullable ContentCoding coding;
    private RequestBudget.@Nullable Share share;
    private @Nullable ServletInputStream body;
    private long arraysBytes;
    private long moreBytes;
    private long decodedBytes;

    MessageBody(
            HttpServletRequest request,
            @Nullable ContentCoding coding,
            HttpSettings settings,
            RequestBudget budget,
            Caller caller) {
        super(request);
        this.request = request;
        this.coding = coding;
        this.settings = settings;
        this.budget = budget;
        this.caller = caller;
    }

    /** The body of a request that sends events. Call {@link #admitWhole()} or {@link #admitLines} before reading it. */
    public static MessageBody of(HttpServletRequest request) {
        return Objects.requireNonNull(
                WebUtils.getNativeRequest(request, MessageBody.class), "the request was not admitted");
    }

    /** The user, or the inboxes of a user, whose limits the request counts against. */
    public int userId() {
        return caller.share();
    }

    /** {@link #reserve} of this request, if it has such a body. */
    public static LongConsumer memoryOf(HttpServletRequest request) {
        MessageBody body = WebUtils.getNativeRequest(request, MessageBody.class);
        return body == null ? bytes -> {} : body::reserve;
    }

    /**
     * For a body that is read into one array.
     *
     * @throws KeptlogException PAYLOAD_TOO_LARGE, SERVER_BUSY, TOO_MANY_IN_FLIGHT_WRITES
     */
    public void admitWhole() throws IOException {
        admitWhole(Bounds.ofBody(settings.requestBodyBytes()));
    }

    /** Works like {@link #admitWhole()} for a batch with a last job, which has a higher limit. */
    public void admitJobBatch(long maxBytes) throws IOException {
        admitWhole(new Bounds(
                maxBytes,
                BoundedRequest.BODY_GRACE_MILLIS,
                "A batch with a last job can have at most " + maxBytes
                        + " bytes. Send fewer or smaller jobs, or raise keptlog.max-request-body."));
    }

    private void admitWhole(Bounds bounds) throws IOException {
        Bounds onTheWire = coding == null ? bounds : compressed(bounds);
        if (request.getContentLengthLong() > onTheWire.maxBytes()) {
            throw bounds.tooLarge();
        }
        Watch growing = (buffer, offset, length) -> {
            decodedBytes += length;
            if (decodedBytes > bounds.maxBytes()) {
                throw bounds.tooLarge();
            }
            arraysBytes = RequestBudget.heldBy(Math.min(GROWTH * decodedBytes, bounds.maxBytes()));
            reserve(0);
        };
        long length = getContentLengthLong();
        var bounded = new BoundedRequest(request, new SizeAndSpeed(onTheWire, System::nanoTime));
        if (coding != null) {
            body = new DecodedBody(coding, bounded.getInputStream(), growing);
        } else {
            body = (length < 0 ? new BoundedRequest(bounded, growing) : bounded).getInputStream();
        }
        admit(RequestBudget.heldBy(Math.max(0, length)));
    }

    /**
     * For lines, which may be slow, and endless unless they are compressed.
     *
     * @throws KeptlogException SERVER_BUSY, TOO_MANY_IN_FLIGHT_WRITES
     */
    public void admitLines() throws IOException {
        admitLines(RequestBudget.heldBy(Limits.NDJSON_READ_BYTES / 2), (buffer, offset, length) -> {});
    }

    /** For a reader of lines that does not call {@link #reserve} itself. */
    void admitWatchedLines() throws IOException {
        admitLines(RequestBudget.heldByLines(-1), new LineLength(() -> {
            arraysBytes = Math.max(arraysBytes, RequestBudget.heldBy(settings.requestBodyBytes()));
            reserve(0);
        }));
    }

    private void admitLines(long heldBytes, Watch lines) throws IOException {
        admit(heldBytes);
        if (coding == null) {
            body = request.getInputStream();
            return;
        }
        long maxBytes = settings.decodedLinesBytes();
        var bounds = new Bounds(
                maxBytes,
                Long.MAX_VALUE,
                "The lines are too long together: keptlog.max-decoded-lines allows " + maxBytes
                        + " bytes after decoding.");
        var bounded = new BoundedRequest(request, new SizeAndSpeed(compressed(bounds), System::nanoTime));
        body = new DecodedBody(coding, bounded.getInputStream(), (buffer, offset, length) -> {
            decodedBytes += length;
            if (decodedBytes > maxBytes) {
                throw bounds.tooLarge();
            }
            lines.arrived(buffer, offset, length);
            reserve(0);
        });
    }

    /**
     * Admits and reads the body of a {@link SignedRoute} or of a shared request, whose protocol sets the limit.
     *
     * @param write whether it counts as a produce request
     * @throws KeptlogException PAYLOAD_TOO_LARGE, SERVER_BUSY, TOO_MANY_IN_FLIGHT_WRITES, REQUEST_TIMEOUT
     */
    public byte[] readSigned(long maxBytes, boolean write) throws IOException {
        Bounds bounds = signedBounds(maxBytes);
        long declared = request.getContentLengthLong();
        if (declared > maxBytes) {
            throw bounds.tooLarge();
        }
        arraysBytes = RequestBudget.heldBy(Math.max(0, declared));
        share = budget.take(caller.share(), caller.inbox(), wantedBytes(), write);
        var bounded = new BoundedRequest(request, new SizeAndSpeed(bounds, System::nanoTime));
        Watch growing = (buffer, offset, length) -> {
            decodedBytes += length;
            arraysBytes = Math.max(arraysBytes, RequestBudget.heldBy(decodedBytes));
            reserve(0);
        };
        ServletInputStream in = new BoundedRequest(bounded, growing).getInputStream();
        // One byte more, so that the container sees the end of the body.
        return in.readNBytes((int) (declared < 0 ? maxBytes : declared) + 1);
    }

    /** Applies the limits of {@link #readSigned} to a body that had to be read to find out what they are. */
    public void admitAgain(long maxBytes, boolean write) {
        if (decodedBytes > maxBytes) {
            throw signedBounds(maxBytes).tooLarge();
        }
        if (write) {
            release();
            admit(arraysBytes);
        }
    }

    private static Bounds signedBounds(long maxBytes) {
        return new Bounds(
                maxBytes,
                BoundedRequest.BODY_GRACE_MILLIS,
                "The body of this request can have at most " + maxBytes + " bytes.");
    }

    /** Call this before a long wait, after {@link #readSigned}. Otherwise many idle receivers would keep the memory from writers. */
    public void releaseIfSmall() {
        if (decodedBytes <= SMALL_BYTES) {
            release();
        }
    }

    /** Call this before a refusal is sent. Otherwise the client's next request could come while the memory still counts against its user. */
    static void releaseFor(HttpServletRequest request) {
        MessageBody body = WebUtils.getNativeRequest(request, MessageBody.class);
        if (body != null) {
            body.release();
        }
    }

    private void release() {
        if (share != null) {
            share.close();
            share = null;
        }
    }

    /** Data that cannot be compressed grows a little. */
    private static Bounds compressed(Bounds decoded) {
        return new Bounds(decoded.maxBytes() + decoded.maxBytes() / 64 + 1024, decoded.graceMillis(), decoded.rule());
    }

    private void admit(long heldBytes) {
        arraysBytes = heldBytes;
        share = budget.take(caller.share(), caller.inbox(), wantedBytes(), true);
    }

    /**
     * Call this before taking so many more bytes for the request.
     *
     * @throws KeptlogException SERVER_BUSY
     */
    public void reserve(long bytes) {
        moreBytes += bytes;
        if (share == null) {
            share = budget.take(caller.share(), caller.inbox(), wantedBytes(), false);
        } else {
            share.growTo(wantedBytes());
        }
    }

    /** As {@link #reserve}, for bytes that are taken already. It never refuses. Call it after the body was admitted. */
    public void charge(long bytes) {
        moreBytes += bytes;
        Objects.requireNonNull(share, "the body was not admitted").charge(bytes);
    }

    /** Call this when the array of {@link #readSigned} is no longer in use, and the request takes only so many bytes. */
    public void keepOnly(long bytes) {
        arraysBytes = 0;
        moreBytes = bytes;
        Objects.requireNonNull(share, "the body was not admitted").resize(wantedBytes());
    }

    /** Never more than an idle server would grant, because then a retry could not help. */
    private long wantedBytes() {
        long wanted = arraysBytes + moreBytes + (coding == null ? 0 : coding.memoryAfter(decodedBytes));
        return Math.min(wanted, budget.largestShare());
    }

    @Override
    public ServletInputStream getInputStream() {
        return Objects.requireNonNull(body, "the body was not admitted");
    }

    @Override
    public long getContentLengthLong() {
        return coding == null ? request.getContentLengthLong() : -1;
    }

    @Override
    public void close() throws IOException {
        release();
        if (body instanceof DecodedBody decoded) {
            decoded.close();
        }
    }
}
