// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.net.http.HttpRequest.BodyPublisher;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The body of a request that sends a batch. It is put together in chunks while the connection takes them, so the server already reads the
 * first, and no array is as large as a batch. Can be sent any number of times.
 */
final class BatchBody implements BodyPublisher {
    static final String TYPE = "application/vnd.keptlog.events+json";
    private static final int CHUNK_BYTES = 64 << 10;
    private static final byte[] START = "{\"events\":[".getBytes(US_ASCII);
    private static final byte[] COMMA = {','};
    private static final byte[] END = "]}".getBytes(US_ASCII);

    private final List<byte[]> pieces;
    private final long length;

    BatchBody(List<Pending> batch) {
        pieces = new ArrayList<>(4 * batch.size() + 2);
        pieces.add(START);
        for (Pending one : batch) {
            if (pieces.size() > 1) {
                pieces.add(COMMA);
            }
            one.addTo(pieces);
        }
        pieces.add(END);
        long sum = 0;
        for (byte[] piece : pieces) {
            sum += piece.length;
        }
        length = sum;
    }

    @Override
    public long contentLength() {
        return length;
    }

    @Override
    public void subscribe(Flow.Subscriber<? super ByteBuffer> subscriber) {
        subscriber.onSubscribe(new Chunks(subscriber));
    }

    /** The thread that raises the demand from 0 delivers, until it is 0 again. */
    private final class Chunks implements Flow.Subscription {
        private final Flow.Subscriber<? super ByteBuffer> subscriber;
        private final AtomicLong demand = new AtomicLong();
        private volatile boolean ended;
        private long left = length;
        private int piece;
        private int position;

        Chunks(Flow.Subscriber<? super ByteBuffer> subscriber) {
            this.subscriber = subscriber;
        }

        @Override
        public void request(long chunks) {
            if (chunks <= 0 || demand.getAndAdd(Math.min(chunks, Integer.MAX_VALUE)) > 0) {
                return;
            }
            while (!ended) {
                subscriber.onNext(next());
                if (left == 0) {
                    ended = true;
                    subscriber.onComplete();
                } else if (demand.decrementAndGet() == 0) {
                    return;
                }
            }
        }

        private ByteBuffer next() {
            byte[] chunk = new byte[(int) Math.min(left, CHUNK_BYTES)];
            for (int filled = 0; filled < chunk.length; ) {
                byte[] bytes = pieces.get(piece);
                int count = Math.min(bytes.length - position, chunk.length - filled);
                System.arraycopy(bytes, position, chunk, filled, count);
                filled += count;
                position += count;
                if (position == bytes.length) {
                    piece++;
                    position = 0;
                }
            }
            left -= chunk.length;
            return ByteBuffer.wrap(chunk);
        }

        @Override
        public void cancel() {
            ended = true;
        }
    }
}
