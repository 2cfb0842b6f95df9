// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Starts each command in a process group of its own, and ends it with all that it has started. Java cannot make a group, so the program
 * {@code setsid} does; where that is missing, only descendants are found. As process 1 of a container, it also reaps orphans. Thread-safe.
 */
final class Processes implements AutoCloseable {
    /** Shorter than the library's wait for a handler that it has interrupted. */
    private static final Duration KILL_AFTER = Duration.ofSeconds(3);

    private static final Duration POLL = Duration.ofMillis(20);

    private final Optional<File> setsid = Programs.onPath("setsid");
    private final boolean isInit = ProcessHandle.current().pid() == 1;
    /** Java waits for these itself, and would report exit code 0 for one that was reaped here. */
    private final Set<Process> own = ConcurrentHashMap.newKeySet();
    /** Keeps the search for orphans from seeing a process that is not in {@link #own} yet. */
    private final ReadWriteLock starts = new ReentrantReadWriteLock();
    /** The groups that have outlived their commands. An empty one is forgotten at once, because its number may be used again. */
    private final Map<Long, Ending> lingering = new ConcurrentHashMap<>();

    private final ScheduledExecutorService watch = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("processes").factory());

    private record Ending(int signal, long atNanos) {}

    Processes() {
        long millis = WorkState.LOOK_INTERVAL.toMillis();
        var _ = watch.scheduleWithFixedDelay(this::look, millis, millis, TimeUnit.MILLISECONDS);
    }

    ProcessBuilder builder(List<String> command) {
        return new ProcessBuilder(Stream.concat(setsid.map(File::getPath).stream(), command.stream())
                .toList());
    }

    Process start(ProcessBuilder builder) throws IOException {
        starts.readLock().lock();
        try {
            Process process = builder.start();
            if (isInit) {
                own.add(process);
            }
            return process;
        } finally {
            starts.readLock().unlock();
        }
    }

    /** What a command that has ended has left running may go on until this time. */
    void endLater(Process process, long atNanos) {
        if (signalGroup(process.pid(), Posix.NO_SIGNAL)) {
            lingering.put(process.pid(), new Ending(Posix.SIGTERM, atNanos));
        }
    }

    /** Ends a command and what it has started, so that nothing works on a message that another worker gets. An interrupt does not stop it. */
    void end(Process process) {
        // Descendants may be in groups of their own.
        List<ProcessHandle> family =
                process.isAlive() ? withDescendants(process.toHandle()).toList() : List.of();
        boolean hasGroup = signalGroup(process.pid(), Posix.SIGTERM);
        family.stream()
                .filter(one -> !hasGroup || !isInGroup(one, process.pid()))
                .forEach(ProcessHandle::destroy);
        boolean interrupted = false;
        long endNanos = System.nanoTime() + KILL_AFTER.toNanos();
        while (signalGroup(process.pid(), Posix.NO_SIGNAL) || family.stream().anyMatch(ProcessHandle::isAlive)) {
            if (System.nanoTime() - endNanos >= 0) {
                List<ProcessHandle> left = family.stream()
                        .filter(ProcessHandle::isAlive)
                        .flatMap(Processes::withDescendants)
                        .toList();
                signalGroup(process.pid(), Posix.SIGKILL);
                left.forEach(ProcessHandle::destroyForcibly);
                break;
            }
            interrupted |= Thread.interrupted();
            LockSupport.parkNanos(POLL.toNanos());
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Many programs take a second SIGTERM as the order to skip their cleanup. */
    private static boolean isInGroup(ProcessHandle process, long group) {
        return Posix.groupOf(process.pid()) == group;
    }

    private static Stream<ProcessHandle> withDescendants(ProcessHandle process) {
        return Stream.concat(Stream.of(process), process.descendants());
    }

    private boolean signalGroup(long group, int signal) {
        return setsid.isPresent() && Posix.signalGroup(group, signal);
    }

    private void look() {
        if (isInit) {
            orphans().forEach(Posix::reap);
        }
        long nowNanos = System.nanoTime();
        lingering.forEach((group, ending) -> {
            boolean due = nowNanos - ending.atNanos() >= 0;
            if (!signalGroup(group, due ? ending.signal() : Posix.NO_SIGNAL)
                    || (due && ending.signal() == Posix.SIGKILL)) {
                lingering.remove(group);
            } else if (due) {
                lingering.put(group, new Ending(Posix.SIGKILL, nowNanos + KILL_AFTER.toNanos()));
            }
        });
    }

    private List<Long> orphans() {
        starts.writeLock().lock();
        try {
            own.removeIf(process -> !process.isAlive());
            Set<Long> known = own.stream().map(Process::pid).collect(Collectors.toSet());
            return ProcessHandle.current()
                    .children()
                    .map(ProcessHandle::pid)
                    .filter(pid -> !known.contains(pid))
                    .toList();
        } finally {
            starts.writeLock().unlock();
        }
    }

    @Override
    public void close() {
        watch.shutdownNow();
    }
}
