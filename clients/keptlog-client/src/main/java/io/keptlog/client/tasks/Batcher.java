// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.internal.ClientAccess;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.List;

/**
 * Collects the items that threads add at about the same time, so that they share a request. A lone item waits for
 * nothing. While all requests are under way, further items wait and fill the next one. Thread-safe.
 *
 * <p>The queue needs no limit of its own, because each item belongs to a caller who waits for it.
 */
final class Batcher<T> {
    interface Sender<T> {
        /** The part of a request that an item takes, where 1 is the whole request. A larger item goes alone. */
        double share(T item);

        /** Makes one request, and tells the items what has become of them. */
        void send(List<T> batch) throws InterruptedException;

        void fail(T item, Throwable cause);
    }

    private final ClientAccess client;
    private final int requestsUsually;
    private final int requestsMax;
    private final Sender<T> sender;
    private final Deque<T> waiting = new ArrayDeque<>();
    private int requests;
    /** Whether a thread is starting, which will take the waiting items. */
    private boolean isStarting;

    /**
     * @param requestsUsually above this number, a further request begins only if it is full
     */
    Batcher(ClientAccess client, int requestsUsually, int requestsMax, Sender<T> sender) {
        this.client = client;
        this.requestsUsually = requestsUsually;
        this.requestsMax = requestsMax;
        this.sender = sender;
    }

    /** Whether a further request would have to wait. */
    synchronized boolean isFull() {
        return requests >= requestsMax;
    }

    void add(Collection<T> items) {
        synchronized (this) {
            waiting.addAll(items);
        }
        startIfUseful();
    }

    private void startIfUseful() {
        synchronized (this) {
            if (isStarting || !isUseful(requests)) {
                return;
            }
            isStarting = true;
            requests++;
        }
        if (!client.tryInBackground(this::run)) {
            List<T> failed;
            synchronized (this) {
                isStarting = false;
                requests--;
                failed = List.copyOf(waiting);
                waiting.clear();
            }
            var cause = new IllegalStateException("The client is closed, or cannot start a thread.");
            failed.forEach(item -> sender.fail(item, cause));
        }
    }

    /** Whether a request should begin beside so many others. */
    private boolean isUseful(int others) {
        if (waiting.isEmpty() || others >= requestsMax) {
            return false;
        }
        return others < requestsUsually || sender.share(waiting.element()) * waiting.size() >= 1;
    }

    private void run() {
        for (List<T> batch = take(true); !batch.isEmpty(); batch = take(false)) {
            startIfUseful();
            try {
                sender.send(batch);
            } catch (InterruptedException e) {
                var closed = new IllegalStateException("The client is closed.", e);
                batch.forEach(item -> sender.fail(item, closed));
            } catch (RuntimeException | Error e) {
                batch.forEach(item -> sender.fail(item, e));
            }
        }
    }

    /** Returns the next batch of this thread, which ends if that is empty. */
    private synchronized List<T> take(boolean isFirst) {
        if (isFirst) {
            isStarting = false;
        }
        List<T> batch = new ArrayList<>();
        if (!isUseful(requests - 1)) {
            requests--;
            return batch;
        }
        for (double taken = 0; !waiting.isEmpty(); batch.add(waiting.remove())) {
            taken += sender.share(waiting.element());
            if (taken > 1 && !batch.isEmpty()) {
                break;
            }
        }
        return batch;
    }
}
