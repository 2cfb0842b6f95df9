// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** A running archiver, MinIO, and a proxy between them. */
@Tag("long")
class BadTimesTest {
    private static final Duration PATIENCE = Duration.ofMinutes(2);
    private static S3Server minio;

    private final String prefix = UUID.randomUUID() + "/with space";
    private S3Proxy proxy;
    private ObjectStore direct;
    private Machine machine;
    private Archiver archiver;

    @BeforeAll
    static void startMinio(@TempDir Path directory) throws IOException {
        minio = S3Server.minio(directory);
    }

    @AfterAll
    static void stopMinio() {
        if (minio != null) {
            minio.close();
        }
    }

    @BeforeEach
    void start() throws IOException {
        proxy = new S3Proxy(minio.port);
        direct = S3Server.url(minio.port, prefix).open();
        assertThat(ArchiveMarker.init(direct)).isTrue();
        machine = new Machine(direct);
        machine.create();
        archiver = archiver(machine, S3Server.url(proxy.port(), prefix), false);
        writeAndAwait();
    }

    static Archiver archiver(Machine machine, ArchiveUrl url, boolean singleWriter) {
        var settings = new ArchiveSettings(
                url, Duration.ofMillis(50), Machine.KEEP, 0, 0, Machine.KEEP, singleWriter, Duration.ofSeconds(30));
        var archiver = new Archiver(settings, machine.source(), machine.node.store, 1L << 40, machine.clock);
        archiver.start();
        return archiver;
    }

    @AfterEach
    void stop() throws IOException {
        archiver.close();
        machine.close();
        direct.close();
        proxy.close();
    }

    private long archivedEnd() {
        return archiver.archivedEnd(
                machine.log(0).spec().ref(), machine.log(0).spec().incarnation());
    }

    private void writeAndAwait() throws IOException {
        machine.append(0, 5);
        awaitCaughtUp();
    }

    private void awaitCaughtUp() throws IOException {
        PartitionSpec spec = machine.log(0).spec();
        assertThat(archiver.await(
                        spec.ref(),
                        spec.incarnation(),
                        0,
                        machine.log(0).status().endOffset(),
                        Deadline.in(PATIENCE)))
                .as(archiver.status().toString())
                .isTrue();
        assertThat(Machine.restored(direct)).isEqualTo(Machine.Contents.of(machine.node));
    }

    @ParameterizedTest
    @CsvSource({"0, away", "403, InvalidAccessKeyId", "507, XMinioStorageFull"})
    void whileTheBucketTakesNothingForAnHourTheLagIsShownAndThenItCatchesUp(int status, String code)
            throws IOException {
        proxy.behaviour = exchange -> {
            if (status == 507 && exchange.is("GET", "")) {
                exchange.pass();
            } else if (status > 0) {
                exchange.refuse(status, code);
            }
        };
        long before = archivedEnd();
        machine.append(0, 20);
        machine.now.set(Instant.now().plus(Duration.ofHours(1)));
        long behind = machine.log(0).status().endOffset() - before;
        String cause = status == 0 ? "The archive cannot" : status + " " + code;
        // If the clock has jumped during an upload, the first problem is only that it makes no progress.
        Await.until("the lag and its cause are shown", PATIENCE, () -> {
            ArchiveStatus now = archiver.status();
            return now.isStuck()
                    && now.behind().messages() == behind
                    && now.problems().getFirst().contains(cause);
        });
        ArchiveStatus shown = archiver.status();
        assertThat(shown.behind().ageMillis())
                .isGreaterThanOrEqualTo(Duration.ofHours(1).toMillis());
        assertThat(archiver.deletableEnd(machine.log(0).spec()))
                .isEqualTo(archivedEnd())
                .isEqualTo(before);

        proxy.behaviour = S3Proxy.Exchange::pass;
        awaitCaughtUp();
        Await.until("it runs again", PATIENCE, () -> archiver.status().state() == ArchiveStatus.State.RUNNING);
    }

    @Test
    void aSlowAnswerToACommitIsWaitedFor() throws IOException {
        var arrived = new CountDownLatch(1);
        var release = new CountDownLatch(1);
        proxy.behaviour = exchange -> {
            if (exchange.is("PUT", "/commits/")) {
                arrived.countDown();
                assertThat(Deadline.in(PATIENCE).await(release)).isTrue();
            }
            exchange.pass();
        };
        long before = archivedEnd();
        machine.append(0, 1);
        assertThat(Deadline.in(PATIENCE).await(arrived)).isTrue();
        machine.append(0, 20);
        assertThat(archivedEnd()).isEqualTo(before);
        release.countDown();
        awaitCaughtUp();
    }

    enum Trouble {
        UNAVAILABLE,
        CUT_UPLOAD,
        LOST_ANSWER,
        CUT_ANSWER
    }

    @ParameterizedTest
    @EnumSource
    void troubleWithEveryThirdRequestLosesNothing(Trouble trouble) throws IOException {
        var count = new AtomicInteger();
        proxy.behaviour = exchange -> {
            if (count.incrementAndGet() % 3 != 0) {
                exchange.pass();
                return;
            }
            switch (trouble) {
                case UNAVAILABLE -> exchange.refuse(503, "SlowDown");
                case CUT_UPLOAD -> exchange.forward(exchange.body().length / 2);
                case LOST_ANSWER -> exchange.forward();
                case CUT_ANSWER -> {
                    byte[] whole = exchange.forward();
                    exchange.answer(Arrays.copyOf(whole, whole.length - 9));
                }
            }
        };
        for (int round = 0; round < 4; round++) {
            writeAndAwait();
        }
        try (ObjectStore troubled = S3Server.url(proxy.port(), prefix).open()) {
            assertThat(Machine.restored(troubled)).isEqualTo(Machine.Contents.of(machine.node));
        }
        assertThat(ArchiveCheck.run(direct, Restore.Listener.NONE).findings()).isEmpty();
    }

    @Test
    void aCommitWhoseAnswerIsLostIsRecognisedByItsBytes() throws IOException {
        var lost = new AtomicInteger();
        proxy.behaviour = exchange -> {
            byte[] answer = exchange.forward();
            boolean refused = new String(answer, UTF_8).startsWith("HTTP/1.1 412");
            if (refused || !exchange.is("PUT", "/commits/")) {
                exchange.answer(answer);
            } else {
                lost.incrementAndGet();
            }
        };
        writeAndAwait();
        // The archiver reads the object after a refused retry, and also if the SDK gives up without one.
        assertThat(lost).hasPositiveValue();
        assertThat(archiver.status().isStuck()).isFalse();
    }

    @Test
    void anOldListingOfOneKeyAPageStillLeadsToTheNewestCommit() throws IOException {
        writeAndAwait();
        List<String> old = new ArrayList<>();
        direct.list(Commit.PREFIX, old::add);
        writeAndAwait();
        var pages = new AtomicInteger();
        proxy.behaviour = exchange -> {
            if (!exchange.is("GET", "list-type=2")) {
                exchange.pass();
                return;
            }
            Matcher token = Pattern.compile("continuation-token=(\\d+)").matcher(exchange.head());
            int page = token.find() ? Integer.parseInt(token.group(1)) : 0;
            boolean more = page + 1 < old.size();
            pages.incrementAndGet();
            exchange.answerXml(
                    200,
                    "<ListBucketResult><IsTruncated>" + more + "</IsTruncated>"
                            + (more ? "<NextContinuationToken>" + (page + 1) + "</NextContinuationToken>" : "")
                            + "<Contents><Key>" + prefix + "/" + old.get(page)
                            + "</Key></Contents></ListBucketResult>");
        };
        try (ObjectStore stale = S3Server.url(proxy.port(), prefix).open()) {
            assertThat(Machine.restored(stale)).isEqualTo(Machine.Contents.of(machine.node));
        }
        assertThat(pages).hasValueGreaterThan(1);
    }

    @Test
    void ofTwoServersOnlyTheOneThatTookOverGoesOn() throws IOException {
        var files = new SimulatedFiles(8);
        Machine.restore(direct, files, new RestoreRequest(Machine.DATA, null, null, false, true));
        machine.append(0, 1);
        Await.until(
                "the old server is fenced", PATIENCE, () -> archiver.status().state() == ArchiveStatus.State.REFUSED);
        assertThat(archiver.status().protects()).isFalse();
        try (var heir = new Machine(direct, files)) {
            heir.append(0, 3);
            heir.now.set(Instant.now().plus(Duration.ofDays(1)));
            Machine.Contents contents = heir.commit();
            heir.pass(Duration.ofDays(9));
            assertThat(heir.committer.clean(Throttle.NONE)).isPositive();
            assertThat(Machine.restored(direct)).isEqualTo(contents);
        }
    }

    @Test
    void aStoreThatRefusesConditionsIsTakenForOneWithout() throws IOException {
        archiver.close();
        proxy.behaviour = exchange -> {
            if (exchange.head().toLowerCase(Locale.ROOT).contains("if-none-match:")) {
                exchange.refuse(501, "NotImplemented");
            } else {
                exchange.pass();
            }
        };
        archiver = archiver(machine, S3Server.url(proxy.port(), prefix), true);
        writeAndAwait();
        assertThat(archiver.status().singleWriter()).isTrue();
    }

    @Test
    void aMistypedBucketOrPrefixIsAnError() throws IOException {
        try (ObjectStore prefixTypo = S3Server.url(minio.port, "other").open();
                ObjectStore bucketTypo = ArchiveUrl.parse(
                                "s3://other?region=us-east-1&endpoint=http://127.0.0.1:" + minio.port)
                        .open()) {
            assertThatThrownBy(() -> Machine.restored(prefixTypo)).hasMessageContaining("not an archive");
            assertThatThrownBy(() -> ArchiveMarker.init(bucketTypo)).hasMessageContaining("404 NoSuchBucket");
        }
    }
}
