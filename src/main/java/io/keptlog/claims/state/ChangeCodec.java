// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.keptlog.claims.state.Change.Claim.Status;
import io.keptlog.claims.state.Change.KeysDelivered.KeySlice;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.domain.claims.Skip;
import io.keptlog.storage.results.ResultIndex;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Encodes {@link Change}s as the body of a {@link io.keptlog.storage.ClaimRecord}. A body has the time in milliseconds
 * since the epoch, and then the changes, each preceded by its type. Numbers are varints, and texts are preceded by
 * their length, as in Protocol Buffers. A set of offsets is written as the number of its ranges, and then, for each
 * range, its distance from the end of the previous range and its length. An empty body has no changes.
 *
 * <p>The table lists each type with its fields. "Alone" says that a job must be the only one in its claim, and a "mark"
 * is the part of a claim's token that the job remembers. A "read" change has what was fetched from the log about some
 * jobs, and an "unread" change says from which offset on that must be fetched again.
 *
 * <pre>
 * 1 finished    offsets
 * 2 transition  offsets, phase (0 waiting or in back-off, 1 claimed, 2 dead), deliveries, alone, mark (4 bytes),
 *               delay, reason
 * 3 claim       token (8 bytes), user, lease, offsets, released offsets,
 *               status (0 ended, 1 open, 2 open and prefetched)
 * 4 ended       token (8 bytes)
 * 5 guard       lease, boot id
 * 6 counts      dead letters, consecutive dead letters, lost messages
 * 7 released    token (8 bytes), offsets
 * 8 page        begins a body that is a page of a snapshot; see {@link JobCodec}
 * 9 read        a page of jobs, preceded by its length
 * 10 due        time
 * 11 unread     offset, the group's delay
 * 12 moved      offsets, and for each offset the topic, partition, incarnation and offset of its copy
 * 13 totals     done, failed
 * 14 leased     offsets, deliveries, mark (4 bytes), user, lease
 * 15 start      offset, time in microseconds, whether scheduled events are kept
 * 16 delivered  first time, last time, deliveries
 * 17 first job  offset
 * 18 ends       skipped, discarded, handed over, cleared losses
 * 19 moved      as 12, but each incarnation is followed by the owner: 0 unknown, 1 the source, else 2 + the queue's id
 * 20 removals   whether they are done, their number, and for each a copy as in 19 and the offset of its job
 * 21 returned   offsets
 * 24 round      1 + the number of jobs that come before the failing ones, offset
 * 25 history    the time at which it began, the offset from which it is exact, spans
 * 26 outcomes   spans: their number, and for each its distance from the previous one, its length, and twice the
 *               number of its {@link JobEnd}, plus 1 if the jobs were moved as dead letters, plus 64 if they were
 *               cut short. In 25, the spans are in
 *               the order of their ends, and a negative distance is written modulo 2^64
 * 27 forgotten  offset
 * 28 results    their number, and for each its distance from the previous offset, its time as a difference from the
 *               previous one (zigzag), and its JSON, which is empty if the job had no result
 * 29 logged     offsets, and the result index: 1 + the position of its root, its height, its end offset
 * 30 dropped    offset, which stands for all offsets before it
 * 31 cancelled  offsets
 * 32 keys       their number, and for each the hash of a key, and a slice of its deliveries: the first time as a
 *               difference from the previous one (zigzag), the distance to the last time, deliveries
 * 33 skipped    the epoch of the log, offsets
 * 34 logged     as 29, and the position from which the index trusts all results
 * 35 dropped    offsets
 * 36 lost       the time of the last loss of results, and the number of its {@link ResultLoss.Cause}
 * 37 chained    the order: 0 key, 1 partition, 2 none
 * 45 holds      the offsets of the last jobs that are held, those of the ones that are freed, time
 * 46 batch ends offsets, the number of their {@link JobEnd}
 * 50 skips      the number of the {@link Skip.Cause}, an offset, and a bit for each offset from there on, as bytes
 * 51 survivors  their number, and for each the offset of a job as a difference from the previous one, and the offset
 *               of its survivor as a difference from its own (both zigzag)
 * 52 forgotten  the offset before which skips are forgotten
 * 53 sent later their number, and for each its distance from the previous job, the distance to its last send, whether
 *               that replaces it, and 1 + the time before which it does not expire, or 0 for never
 * 54 exclusive  nothing
 * 55 names cut  offset
 * 70 begun      offsets
 * 71 failed     the offsets of jobs that have failed for good
 * 72 repeated   the epoch of the log, and the offsets of the jobs that had begun before a reset
 * </pre>
 */
public final class ChangeCodec {
    private static final int FINISHED = 1;
    private static final int TRANSITION = 2;
    private static final int CLAIM = 3;
    private static final int ENDED = 4;
    private static final int GUARD = 5;
    private static final int COUNTS = 6;
    private static final int RELEASED = 7;
    private static final int READ = 9;
    private static final int DUE = 10;
    private static final int UNREAD = 11;
    private static final int MOVED = 12;
    private static final int TOTALS = 13;
    private static final int LEASED = 14;
    private static final int START = 15;
    private static final int DELIVERED = 16;
    private static final int FIRST_JOB = 17;
    private static final int ENDS = 18;
    private static final int MOVED_WITH_OWNERS = 19;
    private static final int REMOVALS = 20;
    private static final int RETURNED = 21;
    private static final int ROUND = 24;
    private static final int HISTORY = 25;
    private static final int OUTCOMES = 26;
    private static final int FORGOTTEN = 27;
    private static final int RESULTS = 28;
    private static final int RESULTS_LOGGED = 29;
    private static final int RESULTS_DROPPED = 30;
    private static final int CANCELLED = 31;
    private static final int KEYS_DELIVERED = 32;
    private static final int STAY_SKIPPED = 33;
    private static final int RESULTS_LOGGED_TRUSTED = 34;
    private static final int RESULTS_DROPPED_RANGES = 35;
    private static final int RESULTS_LOST = 36;
    private static final int CHAINED = 37;
    private static final int HOLDS = 45;
    private static final int ENDS_IN_BATCHES = 46;
    private static final int SKIPS = 50;
    private static final int SURVIVORS = 51;
    private static final int SKIPS_FORGOTTEN = 52;
    private static final int SENT_LATER = 53;
    private static final int NAMES_EXCLUSIVE = 54;
    private static final int NAMES_CUT = 55;
    private static final int BEGUN = 70;
    private static final int FAILED_FOR_GOOD = 71;
    private static final int BEGUN_BEFORE_RESET = 72;
    private static final int CUT_SHORT = 64;
    private static final int RESULTS_LOGGED_LABELLED = 80;
    private static final int BUFFER_BYTES = 128;
    private static final List<Order> ORDERS = List.of(Order.KEY, Order.PARTITION, Order.NONE);
    private static final List<Status> STATUSES = List.of(Status.ENDED, Status.OPEN, Status.PREFETCHED);
    private static final List<ResultLoss.Cause> CAUSES = List.of(ResultLoss.Cause.values());

    private ChangeCodec() {}

    record Body(long wallMillis, List<Change> changes) {}

    /**
     * Encodes the changes as one or more record bodies. A new body begins as soon as the current one has reached
     * {@code partBytes}, so a change is never split.
     */
    public static List<byte[]> encode(long wallMillis, List<Change> changes, int partBytes) {
        var parts = new ArrayList<byte[]>();
        int next = 0;
        try {
            do {
                var bytes = new ByteArrayOutputStream(BUFFER_BYTES);
                var out = CodedOutputStream.newInstance(bytes, BUFFER_BYTES);
                out.writeUInt64NoTag(wallMillis);
                while (next < changes.size() && out.getTotalBytesWritten() < partBytes) {
                    write(out, changes.get(next++));
                }
                out.flush();
                parts.add(bytes.toByteArray());
            } while (next < changes.size());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return parts;
    }

    private static void write(CodedOutputStream out, Change change) throws IOException {
        switch (change) {
            case Change.Finished c -> {
                out.writeUInt32NoTag(FINISHED);
                write(out, c.offsets());
            }
            case Change.Transition c -> {
                out.writeUInt32NoTag(TRANSITION);
                write(out, c.offsets());
                write(out, c.to());
            }
            case Change.Claim c -> {
                out.writeUInt32NoTag(CLAIM);
                out.writeFixed64NoTag(c.token());
                out.writeUInt32NoTag(c.userId());
                out.writeUInt64NoTag(c.leaseMillis());
                write(out, c.offsets());
                write(out, c.released());
                out.writeUInt32NoTag(STATUSES.indexOf(c.status()));
            }
            case Change.Leased c -> {
                out.writeUInt32NoTag(LEASED);
                write(out, c.offsets());
                out.writeUInt32NoTag(c.deliveries());
                out.writeFixed32NoTag(c.mark().stored());
                out.writeUInt32NoTag(c.userId());
                out.writeUInt64NoTag(c.leaseMillis());
            }
            case Change.Ended c -> {
                out.writeUInt32NoTag(ENDED);
                out.writeFixed64NoTag(c.token());
            }
            case Change.Released c -> {
                out.writeUInt32NoTag(RELEASED);
                out.writeFixed64NoTag(c.token());
                write(out, c.offsets());
            }
            case Change.Guard c -> {
                out.writeUInt32NoTag(GUARD);
                out.writeUInt64NoTag(c.leaseMillis());
                out.writeStringNoTag(c.bootId());
            }
            case Change.Counts c -> {
                out.writeUInt32NoTag(COUNTS);
                out.writeUInt64NoTag(c.deadLetters());
                out.writeUInt32NoTag(c.consecutiveDead());
                out.writeUInt64NoTag(c.lost());
            }
            case Change.JobsRead c -> {
                out.writeUInt32NoTag(READ);
                out.writeByteArrayNoTag(c.jobs());
            }
            case Change.Due c -> {
                out.writeUInt32NoTag(DUE);
                out.writeUInt64NoTag(c.wallMillis());
            }
            case Change.Unread c -> {
                out.writeUInt32NoTag(UNREAD);
                out.writeUInt64NoTag(c.fromOffset());
                out.writeUInt64NoTag(c.delayMillis());
            }
            case Change.Moved c -> {
                boolean owners =
                        c.copies().stream().anyMatch(copy -> copy.place().owner() != null);
                out.writeUInt32NoTag(owners ? MOVED_WITH_OWNERS : MOVED);
                write(out, c.offsets());
                for (DeadLetterCopy copy : c.copies()) {
                    write(out, copy.place(), owners);
                    out.writeUInt64NoTag(copy.offset());
                }
            }
            case Change.Ends c -> {
                out.writeUInt32NoTag(ENDS);
                out.writeUInt64NoTag(c.skipped());
                out.writeUInt64NoTag(c.discarded());
                out.writeUInt64NoTag(c.handedOver());
                out.writeUInt64NoTag(c.clearedLosses());
            }
            case Change.Removals c -> {
                out.writeUInt32NoTag(REMOVALS);
                out.writeBoolNoTag(c.done());
                out.writeUInt32NoTag(c.originals().size());
                for (var one : c.originals().entrySet()) {
                    write(out, one.getKey().place(), true);
                    out.writeUInt64NoTag(one.getKey().offset());
                    out.writeUInt64NoTag(one.getValue());
                }
            }
            case Change.Returned c -> {
                out.writeUInt32NoTag(RETURNED);
                write(out, c.offsets());
            }
            case Change.Start c -> {
                out.writeUInt32NoTag(START);
                out.writeUInt64NoTag(c.offset());
                out.writeUInt64NoTag(c.micros());
                out.writeBoolNoTag(c.keepsScheduled());
            }
            case Change.Chained c -> {
                out.writeUInt32NoTag(CHAINED);
                out.writeUInt32NoTag(ORDERS.indexOf(c.order()));
            }
            case Change.Skips c -> {
                out.writeUInt32NoTag(SKIPS);
                out.writeUInt32NoTag(c.cause().stored());
                out.writeUInt64NoTag(c.from());
                out.writeByteArrayNoTag(c.bits().toByteArray());
            }
            case Change.Survivors c -> write(out, c);
            case Change.SentLater c -> {
                out.writeUInt32NoTag(SENT_LATER);
                LaterSends.write(out, c.byJob());
            }
            case Change.NamesExclusive c -> out.writeUInt32NoTag(NAMES_EXCLUSIVE);
            case Change.NamesCut c -> {
                out.writeUInt32NoTag(NAMES_CUT);
                out.writeUInt64NoTag(c.offset());
            }
            case Change.SkipsForgotten c -> {
                out.writeUInt32NoTag(SKIPS_FORGOTTEN);
                out.writeUInt64NoTag(c.offset());
            }
            case Change.FirstJob c -> {
                out.writeUInt32NoTag(FIRST_JOB);
                out.writeUInt64NoTag(c.offset());
            }
            case Change.Round c -> {
                out.writeUInt32NoTag(ROUND);
                out.writeUInt32NoTag(c.ahead() + 1);
                out.writeUInt64NoTag(c.nextOffset());
            }
            case Change.History c -> {
                out.writeUInt32NoTag(HISTORY);
                out.writeUInt64NoTag(c.beganMillis());
                out.writeUInt64NoTag(c.exactFrom());
                write(out, c.spans());
            }
            case Change.Outcomes c -> {
                out.writeUInt32NoTag(OUTCOMES);
                write(out, c.spans());
            }
            case Change.Forgotten c -> {
                out.writeUInt32NoTag(FORGOTTEN);
                out.writeUInt64NoTag(c.offset());
            }
            case Change.Results c -> {
                out.writeUInt32NoTag(RESULTS);
                write(out, c.byOffset());
            }
            case Change.ResultsLogged c -> write(out, c);
            case Change.ResultsDropped c -> write(out, c);
            case Change.ResultsLost c -> {
                out.writeUInt32NoTag(RESULTS_LOST);
                out.writeUInt64NoTag(c.loss().millis());
                out.writeUInt32NoTag(CAUSES.indexOf(c.loss().cause()));
            }
            case Change.Holds c -> {
                out.writeUInt32NoTag(HOLDS);
                write(out, c.held());
                write(out, c.freed());
                out.writeUInt64NoTag(c.wallMillis());
            }
            case Change.EndsInBatches c -> {
                out.writeUInt32NoTag(ENDS_IN_BATCHES);
                write(out, c.offsets());
                out.writeUInt32NoTag(c.end().stored());
            }
            case Change.Cancelled c -> {
                out.writeUInt32NoTag(CANCELLED);
                write(out, c.offsets());
            }
            case Change.Begun c -> {
                out.writeUInt32NoTag(BEGUN);
                write(out, c.offsets());
            }
            case Change.FailedForGood c -> {
                out.writeUInt32NoTag(FAILED_FOR_GOOD);
                write(out, c.offsets());
            }
            case Change.BegunBeforeReset c -> {
                out.writeUInt32NoTag(BEGUN_BEFORE_RESET);
                out.writeUInt64NoTag(c.epoch());
                write(out, c.offsets());
            }
            case Change.StaySkipped c -> {
                out.writeUInt32NoTag(STAY_SKIPPED);
                out.writeUInt64NoTag(c.epoch());
                write(out, c.offsets());
            }
            case Change.KeysDelivered c -> {
                out.writeUInt32NoTag(KEYS_DELIVERED);
                write(out, c);
            }
            case Change.Delivered c -> {
                out.writeUInt32NoTag(DELIVERED);
                out.writeUInt64NoTag(c.firstMillis());
                out.writeUInt64NoTag(c.lastMillis());
                out.writeUInt64NoTag(c.count());
            }
            case Change.Totals c -> {
                out.writeUInt32NoTag(TOTALS);
                out.writeUInt64NoTag(c.done());
                out.writeUInt64NoTag(c.failed());
            }
        }
    }

    private static void write(CodedOutputStream out, DeliveryState state) throws IOException {
        out.writeUInt32NoTag((state.phase() == Phase.BACKOFF ? Phase.WAITING : state.phase()).stored());
        out.writeUInt32NoTag(state.deliveries());
        out.writeBoolNoTag(state.alone());
        out.writeFixed32NoTag(state.mark().stored());
        out.writeUInt64NoTag(state.delayMillis());
        out.writeStringNoTag(state.reason().text());
    }

    private static void write(CodedOutputStream out, List<JobHistory.Span> spans) throws IOException {
        out.writeUInt32NoTag(spans.size());
        long end = 0;
        for (JobHistory.Span span : spans) {
            out.writeUInt64NoTag(span.from() - end);
            end = span.to();
            out.writeUInt64NoTag(end - span.from());
            JobHistory.Outcome outcome = span.outcome();
            out.writeUInt32NoTag(2 * outcome.end().stored()
                    + (outcome.wasMoved() ? 1 : 0)
                    + (outcome.wasCutShort() ? CUT_SHORT : 0));
        }
    }

    private static void write(CodedOutputStream out, SortedMap<Long, JobResult> results) throws IOException {
        out.writeUInt32NoTag(results.size());
        long offset = 0;
        long millis = 0;
        for (Map.Entry<Long, JobResult> result : results.entrySet()) {
            out.writeUInt64NoTag(result.getKey() - offset);
            offset = result.getKey();
            out.writeSInt64NoTag(result.getValue().endedMillis() - millis);
            millis = result.getValue().endedMillis();
            out.writeByteArrayNoTag(result.getValue().json());
        }
    }

    private static void write(CodedOutputStream out, Change.ResultsLogged change) throws IOException {
        ResultIndex index = change.index();
        boolean trusts = index.trustedFrom() != Long.MAX_VALUE;
        int type = index.hasLabels() ? RESULTS_LOGGED_LABELLED : trusts ? RESULTS_LOGGED_TRUSTED : RESULTS_LOGGED;
        out.writeUInt32NoTag(type);
        write(out, change.offsets());
        out.writeUInt64NoTag(index.root() + 1);
        out.writeUInt32NoTag(index.height());
        out.writeUInt64NoTag(index.endOffset());
        if (type != RESULTS_LOGGED) {
            out.writeUInt64NoTag(index.trustedFrom());
        }
        if (type == RESULTS_LOGGED_LABELLED) {
            out.writeUInt64NoTag(index.labelledFrom());
        }
    }

    private static Change resultsLogged(CodedInputStream in, int type) throws IOException {
        return new Change.ResultsLogged(
                offsets(in),
                new ResultIndex(
                        in.readUInt64() - 1,
                        in.readUInt32(),
                        in.readUInt64(),
                        type != RESULTS_LOGGED ? in.readUInt64() : Long.MAX_VALUE,
                        type == RESULTS_LOGGED_LABELLED ? in.readUInt64() : Long.MAX_VALUE));
    }

    private static void write(CodedOutputStream out, Change.ResultsDropped change) throws IOException {
        OffsetRanges offsets = change.offsets();
        if (offsets.ranges() == 1 && offsets.from(0) == 0) {
            out.writeUInt32NoTag(RESULTS_DROPPED);
            out.writeUInt64NoTag(offsets.end());
        } else {
            out.writeUInt32NoTag(RESULTS_DROPPED_RANGES);
            write(out, offsets);
        }
    }

    private static Change results(CodedInputStream in) throws IOException {
        var results = new TreeMap<Long, JobResult>();
        long offset = 0;
        long millis = 0;
        for (int left = in.readUInt32(); left > 0; left--) {
            offset += in.readUInt64();
            millis += in.readSInt64();
            results.put(offset, new JobResult(millis, in.readByteArray()));
        }
        return new Change.Results(results);
    }

    private static void write(CodedOutputStream out, Change.KeysDelivered change) throws IOException {
        out.writeUInt32NoTag(change.slices().size());
        long millis = 0;
        for (KeySlice one : change.slices()) {
            out.writeUInt64NoTag(one.key());
            out.writeSInt64NoTag(one.slice().firstMillis() - millis);
            millis = one.slice().firstMillis();
            out.writeUInt64NoTag(one.slice().lastMillis() - millis);
            out.writeUInt64NoTag(one.slice().count());
        }
    }

    private static Change keysDelivered(CodedInputStream in) throws IOException {
        var slices = new ArrayList<KeySlice>();
        long millis = 0;
        for (int left = in.readUInt32(); left > 0; left--) {
            long key = in.readUInt64();
            millis += in.readSInt64();
            slices.add(new KeySlice(key, new Change.Delivered(millis, millis + in.readUInt64(), in.readUInt64())));
        }
        return new Change.KeysDelivered(slices);
    }

    private static void write(CodedOutputStream out, Change.Survivors change) throws IOException {
        out.writeUInt32NoTag(SURVIVORS);
        out.writeUInt32NoTag(change.jobs().size());
        long offset = 0;
        for (SkipHistory.GaveWay job : change.jobs()) {
            out.writeSInt64NoTag(job.offset() - offset);
            offset = job.offset();
            out.writeSInt64NoTag(job.survivor() - offset);
        }
    }

    private static Change survivors(CodedInputStream in) throws IOException {
        var jobs = new ArrayList<SkipHistory.GaveWay>();
        long offset = 0;
        for (int left = in.readUInt32(); left > 0; left--) {
            offset += in.readSInt64();
            jobs.add(new SkipHistory.GaveWay(offset, offset + in.readSInt64()));
        }
        return new Change.Survivors(jobs);
    }

    private static DeliveryState deliveryState(CodedInputStream in) throws IOException {
        Phase phase = Phase.of(in.readUInt32(), false);
        int deliveries = in.readUInt32();
        boolean alone = in.readBool();
        Mark mark = Mark.of(in.readFixed32());
        long delayMillis = in.readUInt64();
        return new DeliveryState(phase, deliveries, alone, mark, 0, Reason.ofStored(in.readString()))
                .after(delayMillis);
    }

    static void write(CodedOutputStream out, DeadLetterCopy.Partition place, boolean withOwner) throws IOException {
        out.writeUInt32NoTag(place.topicId());
        out.writeUInt32NoTag(place.partitionId());
        out.writeUInt64NoTag(place.incarnation());
        if (withOwner) {
            Integer owner = place.owner();
            out.writeUInt32NoTag(owner == null ? 0 : owner + 2);
        }
    }

    static DeadLetterCopy.Partition place(CodedInputStream in, boolean withOwner) throws IOException {
        var place = new DeadLetterCopy.Partition(in.readUInt32(), in.readUInt32(), in.readUInt64());
        int owner = withOwner ? in.readUInt32() : 0;
        return owner == 0 ? place : place.ownedBy(owner - 2);
    }

    private static Change moved(CodedInputStream in, boolean withOwners) throws IOException {
        OffsetRanges offsets = offsets(in);
        var copies = new ArrayList<DeadLetterCopy>();
        for (int left = offsets.toArray().length; left > 0; left--) {
            copies.add(new DeadLetterCopy(place(in, withOwners), in.readUInt64()));
        }
        return new Change.Moved(offsets, copies);
    }

    private static Change removals(CodedInputStream in) throws IOException {
        boolean done = in.readBool();
        var originals = new LinkedHashMap<DeadLetterCopy, Long>();
        for (int left = in.readUInt32(); left > 0; left--) {
            originals.put(new DeadLetterCopy(place(in, true), in.readUInt64()), in.readUInt64());
        }
        return new Change.Removals(originals, done);
    }

    private static void write(CodedOutputStream out, OffsetRanges offsets) throws IOException {
        out.writeUInt32NoTag(offsets.ranges());
        long end = 0;
        for (int range = 0; range < offsets.ranges(); range++) {
            out.writeUInt64NoTag(offsets.from(range) - end);
            end = offsets.to(range);
            out.writeUInt64NoTag(end - offsets.from(range));
        }
    }

    /** @throws IllegalArgumentException if the bytes are not a valid encoding of changes */
    static Body decode(byte[] body) {
        var in = CodedInputStream.newInstance(body);
        var changes = new ArrayList<Change>();
        try {
            long wallMillis = in.isAtEnd() ? 0 : in.readUInt64();
            while (!in.isAtEnd()) {
                changes.add(read(in));
            }
            return new Body(wallMillis, changes);
        } catch (IOException e) {
            throw new IllegalArgumentException("a record of claims cannot be read: " + e.getMessage(), e);
        }
    }

    private static Change read(CodedInputStream in) throws IOException {
        int type = in.readUInt32();
        return switch (type) {
            case FINISHED -> new Change.Finished(offsets(in));
            case TRANSITION -> new Change.Transition(offsets(in), deliveryState(in));
            case CLAIM ->
                new Change.Claim(
                        in.readFixed64(),
                        in.readUInt32(),
                        in.readUInt64(),
                        offsets(in),
                        offsets(in),
                        STATUSES.get(in.readUInt32()));
            case LEASED ->
                new Change.Leased(
                        offsets(in), in.readUInt32(), Mark.of(in.readFixed32()), in.readUInt32(), in.readUInt64());
            case ENDED -> new Change.Ended(in.readFixed64());
            case RELEASED -> new Change.Released(in.readFixed64(), offsets(in));
            case GUARD -> new Change.Guard(in.readUInt64(), in.readString());
            case COUNTS -> new Change.Counts(in.readUInt64(), in.readUInt32(), in.readUInt64());
            case READ -> new Change.JobsRead(in.readByteArray());
            case DUE -> new Change.Due(in.readUInt64());
            case UNREAD -> new Change.Unread(in.readUInt64(), in.readUInt64());
            case MOVED, MOVED_WITH_OWNERS -> moved(in, type == MOVED_WITH_OWNERS);
            case ENDS -> new Change.Ends(in.readUInt64(), in.readUInt64(), in.readUInt64(), in.readUInt64());
            case REMOVALS -> removals(in);
            case RETURNED -> new Change.Returned(offsets(in));
            case START -> new Change.Start(in.readUInt64(), in.readUInt64(), in.readBool());
            case ROUND -> new Change.Round(in.readUInt32() - 1, in.readUInt64());
            case HISTORY -> new Change.History(in.readUInt64(), in.readUInt64(), spans(in));
            case OUTCOMES -> new Change.Outcomes(spans(in));
            case FORGOTTEN -> new Change.Forgotten(in.readUInt64());
            case RESULTS -> results(in);
            case RESULTS_LOGGED, RESULTS_LOGGED_TRUSTED, RESULTS_LOGGED_LABELLED -> resultsLogged(in, type);
            case RESULTS_DROPPED -> new Change.ResultsDropped(OffsetRanges.range(0, in.readUInt64()));
            case RESULTS_DROPPED_RANGES -> new Change.ResultsDropped(offsets(in));
            case RESULTS_LOST -> new Change.ResultsLost(new ResultLoss(in.readUInt64(), CAUSES.get(in.readUInt32())));
            case BEGUN -> new Change.Begun(offsets(in));
            case FAILED_FOR_GOOD -> new Change.FailedForGood(offsets(in));
            case BEGUN_BEFORE_RESET -> new Change.BegunBeforeReset(in.readUInt64(), offsets(in));
            case STAY_SKIPPED -> new Change.StaySkipped(in.readUInt64(), offsets(in));
            case HOLDS -> new Change.Holds(offsets(in), offsets(in), in.readUInt64());
            case ENDS_IN_BATCHES -> new Change.EndsInBatches(offsets(in), JobEnd.ofStored(in.readUInt32()));
            case CANCELLED -> new Change.Cancelled(offsets(in));
            case KEYS_DELIVERED -> keysDelivered(in);
            case DELIVERED -> new Change.Delivered(in.readUInt64(), in.readUInt64(), in.readUInt64());
            case CHAINED -> new Change.Chained(ORDERS.get(in.readUInt32()));
            case SKIPS ->
                new Change.Skips(
                        SkipHistory.CAUSES.get(in.readUInt32()), in.readUInt64(), BitSet.valueOf(in.readByteArray()));
            case SURVIVORS -> survivors(in);
            case SENT_LATER -> new Change.SentLater(LaterSends.read(in));
            case NAMES_EXCLUSIVE -> new Change.NamesExclusive();
            case NAMES_CUT -> new Change.NamesCut(in.readUInt64());
            case SKIPS_FORGOTTEN -> new Change.SkipsForgotten(in.readUInt64());
            case FIRST_JOB -> new Change.FirstJob(in.readUInt64());
            case TOTALS -> new Change.Totals(in.readUInt64(), in.readUInt64());
            default -> throw new IOException("unknown type of change " + type);
        };
    }

    private static OffsetRanges offsets(CodedInputStream in) throws IOException {
        var bounds = new long[2 * in.readUInt32()];
        long at = 0;
        for (int i = 0; i < bounds.length; i++) {
            at += in.readUInt64();
            bounds[i] = at;
        }
        return new OffsetRanges(bounds);
    }

    private static List<JobHistory.Span> spans(CodedInputStream in) throws IOException {
        var spans = new ArrayList<JobHistory.Span>();
        long end = 0;
        for (int left = in.readUInt32(); left > 0; left--) {
            long from = end + in.readUInt64();
            end = from + in.readUInt64();
            int outcome = in.readUInt32();
            JobEnd jobEnd = JobEnd.ofStored(outcome % CUT_SHORT / 2);
            spans.add(new JobHistory.Span(
                    from, end, new JobHistory.Outcome(jobEnd, outcome % 2 == 1, outcome >= CUT_SHORT)));
        }
        return spans;
    }
}
