// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.calls;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.edge.ClosedByClient;
import io.keptlog.http.edge.MessageBody;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Takes the answers of one shared request from the threads of its calls, and writes them on the request's thread as they
 * become ready. What an answer hands out is taken back if it cannot be written.
 */
final class Answers {
    static final String TYPE = "application/vnd.keptlog.calls";
    /** Of all claims of a request together. */
    private static final int CLAIMED_MAX_BYTES = 8 << 20;
    /** A growing array is up to twice as long as its content, and is copied at the end. */
    private static final int HELD_PER_BYTE = 3;
    /** Less than this is part of the price of a request. */
    private static final int CHARGED_FROM_BYTES = 32 << 10;
    /** How often the wait for an answer begins anew. The calls' own deadlines end it. */
    private static final Duration WAIT_SLICE = Duration.ofMinutes(1);

    private final Thread owner = Thread.currentThread();
    private final long startNanos = System.nanoTime();
    private final HttpServletRequest request;
    private final HttpServletResponse response;
    private final Duration linger;
    private final Queue<Part> ready = new ConcurrentLinkedQueue<>();
    private final AtomicInteger unfinished;
    /** Held by the thread that uses the connection. */
    private final Lock connection = new ReentrantLock();

    private volatile boolean ownerWantsAnyPart;
    private volatile @Nullable IOException failure;
    /** The memory that each call and its answer hold until the answer is written. */
    private final long[] heldBytes;

    private long claimedBytes;
    private long unchargedBytes;

    /** @param takeBack runs if the part cannot be written */
    @SuppressWarnings("ArrayRecordComponent") // Parts are never compared.
    record Part(
            int index,
            int status,
            String headerLines,
            byte[] body,
            boolean last,
            @Nullable Runnable takeBack) {
        byte[] head(long millis) {
            return (index + " " + status + " " + body.length + " " + millis + (last ? "\n" : " more\n") + headerLines
                            + "\n")
                    .getBytes(ISO_8859_1);
        }
    }

    /** @param linger how long an answer waits for the others, so that they share a write */
    Answers(HttpServletRequest request, HttpServletResponse response, List<Call> calls, Duration linger) {
        this.request = request;
        this.response = response;
        this.linger = linger;
        this.unfinished = new AtomicInteger(calls.size());
        this.heldBytes = calls.stream().mapToLong(Call::sizeBytes).toArray();
    }

    void add(Part part) {
        charge(part.index, part.headerLines.length() + (part.takeBack == null ? part.body.length : 0));
        ready.add(part);
        if ((part.last && unfinished.decrementAndGet() == 0) || ownerWantsAnyPart) {
            LockSupport.unpark(owner);
        }
    }

    /** An answer outlasts the memory of its call. Only that of a claim can be refused, and is {@link #reserve reserved}. */
    private synchronized void charge(int index, int bytes) {
        heldBytes[index] += bytes;
        unchargedBytes += bytes;
        if (unchargedBytes >= CHARGED_FROM_BYTES) {
            MessageBody.of(request).charge(unchargedBytes);
            unchargedBytes = 0;
        }
    }

    /** @throws KeptlogException PAYLOAD_TOO_LARGE, also when the user has no memory left */
    synchronized void reserve(int index, int bytes) {
        if (claimedBytes + bytes > CLAIMED_MAX_BYTES) {
            throw tooLarge("The claims of one request can return at most " + CLAIMED_MAX_BYTES + " bytes.");
        }
        try {
            MessageBody.of(request).reserve((long) HELD_PER_BYTE * bytes);
        } catch (KeptlogException noMemory) {
            throw tooLarge("The server has no memory left for this answer.");
        }
        claimedBytes += bytes;
        heldBytes[index] += (long) HELD_PER_BYTE * bytes;
    }

    /** Otherwise the calls of one stalled topic would soon keep all the memory of their user. */
    private synchronized void release(List<Part> written) {
        written.stream().filter(Part::last).forEach(part -> heldBytes[part.index] = 0);
        unchargedBytes = 0;
        MessageBody.of(request).keepOnly(Arrays.stream(heldBytes).sum());
    }

    private static KeptlogException tooLarge(String why) {
        return new KeptlogException(
                ErrorCode.PAYLOAD_TOO_LARGE, why + " Nothing was claimed; claim in a request of its own.");
    }

    /** Does not wait. While another thread uses the connection, only an earlier failure counts. */
    boolean isClosedByClient() {
        if (failure != null || !connection.tryLock()) {
            return failure != null;
        }
        try {
            return ClosedByClient.test(request);
        } finally {
            connection.unlock();
        }
    }

    /** Returns or throws only when all calls have ended, because they use the request and its memory. */
    void writeAll() throws IOException {
        for (boolean first = true, all = false; !all; first = false) {
            awaitParts();
            all = isFinished();
            writeReady(first, all);
        }
        IOException failed = failure;
        if (failed != null) {
            throw failed;
        }
    }

    private void writeReady(boolean first, boolean all) {
        List<Part> parts = new ArrayList<>();
        for (Part part = ready.poll(); part != null; part = ready.poll()) {
            parts.add(part);
        }
        if (!tryWrite(parts, first, all)) {
            parts.stream().map(Part::takeBack).filter(Objects::nonNull).forEach(Runnable::run);
        }
        if (!all) {
            release(parts);
        }
    }

    private boolean isFinished() {
        return unfinished.get() == 0;
    }

    private void awaitParts() {
        ownerWantsAnyPart = true;
        while (ready.isEmpty() && !isFinished()) {
            Deadline.in(WAIT_SLICE).parkUntil(() -> !ready.isEmpty() || isFinished());
        }
        ownerWantsAnyPart = false;
        Deadline.in(linger).parkUntil(this::isFinished);
    }

    private boolean tryWrite(List<Part> parts, boolean first, boolean all) {
        if (failure != null) {
            return false;
        }
        connection.lock();
        try {
            long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
            List<byte[]> pieces = new ArrayList<>(2 * parts.size());
            for (Part part : parts) {
                pieces.add(part.head(millis));
                // Tomcat refuses even an empty write after the last declared byte.
                if (part.body.length > 0) {
                    pieces.add(part.body);
                }
            }
            if (first) {
                begin(pieces, all);
            }
            OutputStream out = response.getOutputStream();
            for (byte[] piece : pieces) {
                out.write(piece);
            }

            // The end of the request flushes too, but could not report a failure.
            if (!all || parts.stream().anyMatch(part -> part.takeBack != null)) {
                out.flush();
            }
            return true;
        } catch (IOException e) {
            failure = e;
            return false;
        } finally {
            connection.unlock();
        }
    }

    private void begin(List<byte[]> pieces, boolean all) {
        response.setContentType(TYPE);
        if (all) {
            response.setContentLengthLong(
                    pieces.stream().mapToLong(piece -> piece.length).sum());
        } else {
            // Otherwise nginx would hold the first answers back.
            response.setHeader("X-Accel-Buffering", "no");
        }
    }
}
