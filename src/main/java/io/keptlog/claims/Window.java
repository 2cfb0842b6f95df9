// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.Message.Phase;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The unfinished messages that a group has looked at, and which of them can be claimed. The messages of a key form a chain, of which only the first is
 * ready. Keys are not stored: after a start, a message joins its chain when the log is read again up to it. Not thread-safe.
 */
final class Window {
    private static final int PAGE_BITS = 5;
    private static final int PAGE_MASK = (1 << PAGE_BITS) - 1;
    private static final Comparator<Message> BY_OFFSET = (a, b) -> Long.compare(a.offset, b.offset);

    /** Pages of consecutive offsets: a map entry for each message would take as much memory as the message. */
    private final TreeMap<Long, @Nullable Message[]> pages = new TreeMap<>();

    private final TreeSet<Message> lastOfKey = new TreeSet<>((a, b) -> Long.compare(a.key, b.key));
    private final TreeSet<Message> ready = new TreeSet<>(BY_OFFSET);
    private final TreeSet<Message> pausing =
            new TreeSet<>(Comparator.<Message>comparingLong(m -> m.dueMillis).thenComparing(BY_OFFSET));
    private int size;
    private long indexedEnd;

    int size() {
        return size;
    }

    /** The keys of all unfinished messages before this offset are known. */
    long indexedEnd() {
        return indexedEnd;
    }

    /** Call when no unfinished message lies between the indexed end and this offset. */
    void skipTo(long offset) {
        indexedEnd = Math.max(indexedEnd, offset);
    }

    @Nullable
    Message get(long offset) {
        @Nullable Message[] page = pages.get(offset >> PAGE_BITS);
        return page == null ? null : page[(int) offset & PAGE_MASK];
    }

    private Message getOrAdd(long offset) {
        @Nullable Message[] page = pages.computeIfAbsent(offset >> PAGE_BITS, number -> new Message[PAGE_MASK + 1]);
        Message message = page[(int) offset & PAGE_MASK];
        if (message == null) {
            message = new Message(offset);
            page[(int) offset & PAGE_MASK] = message;
            size++;
        }
        return message;
    }

    /** In the order of their offsets. */
    Stream<Message> all() {
        return pages.values().stream().flatMap(Arrays::stream).filter(Objects::nonNull);
    }

    /**
     * Adds what the log says of the next unfinished message.
     *
     * @param dueMillis when its delay ends, or 0
     */
    void index(long offset, long key, int payloadBytes, long dueMillis) {
        Message message = getOrAdd(offset);
        message.key = key;
        message.payloadBytes = payloadBytes;
        if (message.claim == 0) {
            message.dueMillis = dueMillis;
        }
        if (key != Message.NO_KEY && !lastOfKey.add(message)) {
            Message last = Objects.requireNonNull(lastOfKey.floor(message));
            last.after = message;
            message.before = last;
            lastOfKey.remove(last);
            lastOfKey.add(message);
        }
        indexedEnd = offset + 1;
        offer(message);
    }

    void mark(long offset, Change.Marked change, long dueMillis) {
        Message message = getOrAdd(offset);
        withdraw(message);
        message.phase = change.phase();
        message.deliveries = (short) change.deliveries();
        message.alone = change.alone();
        message.claim = change.claim();
        message.dueMillis = dueMillis;
        offer(message);
    }

    /** @param to exclusive */
    void remove(long from, long to) {
        Iterator<@Nullable Message[]> touched = pages.subMap(from >> PAGE_BITS, true, (to - 1) >> PAGE_BITS, true)
                .values()
                .iterator();
        while (touched.hasNext()) {
            @Nullable Message[] page = touched.next();
            boolean empty = true;
            for (int i = 0; i < page.length; i++) {
                Message message = page[i];
                if (message != null && message.offset >= from && message.offset < to) {
                    page[i] = null;
                    unlink(message);
                } else {
                    empty &= message == null;
                }
            }
            if (empty) {
                touched.remove();
            }
        }
    }

    private void unlink(Message message) {
        withdraw(message);
        size--;
        Message before = message.before;
        Message after = message.after;
        if (before != null) {
            before.after = after;
        }
        if (after != null) {
            after.before = before;
            offer(after);
        } else if (message.key != Message.NO_KEY) {
            lastOfKey.remove(message);
            if (before != null) {
                lastOfKey.add(before);
            }
        }
    }

    private boolean isNext(Message message) {
        return message.phase == Phase.WAITING && message.before == null && message.offset < indexedEnd;
    }

    private void offer(Message message) {
        if (isNext(message)) {
            (message.dueMillis == 0 ? ready : pausing).add(message);
        }
    }

    private void withdraw(Message message) {
        if (isNext(message)) {
            (message.dueMillis == 0 ? ready : pausing).remove(message);
        }
    }

    /** When the next pause ends; {@link Long#MAX_VALUE} if there is none. */
    long nextDueMillis() {
        return pausing.isEmpty() ? Long.MAX_VALUE : pausing.first().dueMillis;
    }

    /** @param full whether a limit of the claim keeps further messages out */
    record Pick(List<Message> messages, boolean full) {}

    /**
     * The oldest messages that one claim can take.
     *
     * @param below no message from this offset on is taken
     * @param comesAlone whether a message must have its claim to itself
     */
    Pick pick(int maxMessages, long maxBytes, long below, Predicate<Message> comesAlone, long nowMillis) {
        while (nextDueMillis() <= nowMillis) {
            Message due = pausing.removeFirst();
            due.dueMillis = 0;
            ready.add(due);
        }
        var picked = new ArrayList<Message>();
        var followers = new PriorityQueue<>(BY_OFFSET);
        Iterator<Message> heads = ready.iterator();
        Message head = heads.hasNext() ? heads.next() : null;
        long bytes = 0;
        while (picked.size() < maxMessages) {
            Message next = followers.peek();
            if (head != null && (next == null || head.offset < next.offset)) {
                next = head;
                head = heads.hasNext() ? heads.next() : null;
            } else {
                followers.poll();
            }
            if (next == null || next.offset >= below) {
                return new Pick(picked, false);
            }
            bytes += next.payloadBytes;
            if (comesAlone.test(next) || bytes > maxBytes) {
                return new Pick(picked.isEmpty() ? List.of(next) : picked, true);
            }
            picked.add(next);
            Message follower = next.after;
            if (follower != null && follower.phase == Phase.WAITING && follower.dueMillis <= nowMillis) {
                followers.add(follower);
            }
        }
        return new Pick(picked, true);
    }

    /** The first message of each key that holds others back, with their number. */
    Stream<Map.Entry<Message, Integer>> chains() {
        return lastOfKey.stream().filter(last -> last.before != null).map(last -> {
            int waiting = 0;
            Message first = last;
            while (first.before != null) {
                waiting += first.phase == Phase.WAITING ? 1 : 0;
                first = first.before;
            }
            return Map.entry(first, waiting);
        });
    }
}
