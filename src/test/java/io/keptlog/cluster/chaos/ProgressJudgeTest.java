// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.chaos.ProgressJudge.Exit;
import io.keptlog.cluster.chaos.ProgressJudge.Job;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ProgressJudgeTest {
    private final List<Job> jobs = new ArrayList<>();
    private final List<Exit> exits = new ArrayList<>();
    private Predicate<Job> stored = job -> true;

    /** These two hold for the second worker. The first is always healthy. */
    private Predicate<Job> runs = job -> true;

    private Predicate<Job> finishes = job -> true;
    private long seconds;
    private final ProgressJudge judge = new ProgressJudge(
            new TwoWorkers(),
            this::takeExits,
            ProgressJudge.LIMIT,
            () -> TimeUnit.SECONDS.toNanos(seconds),
            () -> seconds++);

    @Test
    void acceptsWorkThatGoesOnJustInTime() {
        runs = job -> seconds >= 60;
        judge.requireProgress("after KILL", List.of());
        assertThat(judge.toString()).contains("1 verdicts", "after 60000 ms");
    }

    @Test
    void rejectsWorkThatGoesOnTooLate() {
        runs = job -> seconds >= 61;
        rejects("a stall of more than 60 s after KILL");
    }

    @Test
    void rejectsAPartitionThatTookJobsOnlyBeforeTheFault() {
        judge.requireProgress("at the start", List.of());
        stored = job -> job.partition() == 0;
        rejects("[partition 1 takes no new job]");
    }

    @Test
    void rejectsOneWorkerThatStallsInOnePartition() {
        runs = job -> job.partition() == 0;
        rejects("second has not run Job[name=1-1");
    }

    @Test
    void rejectsAnEarlierJobThatIsPassedOver() {
        jobs.add(new Job("earlier", 0, 0, 0));
        runs = job -> job.round() > 0;
        rejects("second has not run Job[name=earlier");
    }

    @Test
    void rejectsAJobThatRunsButNeverFinishes() {
        judge.requireProgress("at the start", List.of());
        finishes = job -> job.round() == 1;
        rejects("second has not finished Job[name=2-0");
    }

    @Test
    void countsTheExitsThatAFaultExplains() {
        exits.add(new Exit("server", 1, true, ""));
        judge.requireProgress("after FULL_DISK", List.of("server"));
        assertThat(judge.toString()).contains("{server with code 1 after FULL_DISK=1}");
    }

    @Test
    void rejectsOtherExits() {
        exits.add(new Exit("second", 1, true, ""));
        rejects("second has exited with code 1");
    }

    @Test
    void rejectsAnExitByTheWatchdogEvenOfAProcessThatMayExit() {
        exits.add(new Exit("server", ProgressJudge.WATCHDOG_EXIT_CODE, false, ""));
        rejects("server was ended by its watchdog");
    }

    private void rejects(String reason) {
        assertThatThrownBy(() -> judge.requireProgress("after KILL", List.of("server")))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining(reason);
    }

    private List<Exit> takeExits() {
        List<Exit> taken = List.copyOf(exits);
        exits.clear();
        return taken;
    }

    private final class TwoWorkers implements ProgressJudge.Work {
        private int round;

        @Override
        public int partitions() {
            return 2;
        }

        @Override
        public List<String> workers() {
            return List.of("first", "second");
        }

        @Override
        public int nextRound() {
            round++;
            IntStream.range(0, partitions())
                    .mapToObj(partition -> new Job(round + "-" + partition, round, partition, round))
                    .filter(stored)
                    .forEach(jobs::add);
            return round;
        }

        @Override
        public List<Job> acknowledged() {
            return jobs;
        }

        @Override
        public Set<String> ran(String worker) {
            return jobsOf(worker, runs).map(Job::name).collect(Collectors.toSet());
        }

        @Override
        public Map<Integer, Long> finished(String worker) {
            return jobsOf(worker, finishes).collect(Collectors.toMap(Job::partition, Job::offset, Math::max));
        }

        @Override
        public String evidence() {
            return jobs.toString();
        }

        private Stream<Job> jobsOf(String worker, Predicate<Job> ofSecond) {
            return jobs.stream().filter(job -> worker.equals("first") || ofSecond.test(job));
        }
    }
}
