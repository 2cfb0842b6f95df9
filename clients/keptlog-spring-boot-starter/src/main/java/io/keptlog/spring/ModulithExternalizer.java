// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Receipt;
import java.time.Duration;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.context.ApplicationContext;
import org.springframework.context.expression.BeanFactoryResolver;
import org.springframework.expression.spel.support.StandardEvaluationContext;
import org.springframework.modulith.events.EventExternalizationConfiguration;
import org.springframework.modulith.events.EventExternalized;
import org.springframework.modulith.events.RoutingTarget;
import org.springframework.modulith.events.core.EventPublicationRegistry;
import org.springframework.modulith.events.core.PublicationTargetIdentifier;
import org.springframework.modulith.events.support.BrokerRouting;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;
import org.springframework.util.Assert;

/**
 * Sends Spring Modulith's publications, and completes each when it has its receipt. Whatever fails stays incomplete in the database, and its id is
 * the idempotency key, so a resubmission is stored once.
 *
 * <p>One thread sends, without waiting for receipts, so events keep their order; Modulith's {@code @Async} pool would not. Other threads record the
 * results, because the producer's threads must not wait for a database connection.
 *
 * <p>It has a producer of its own, which waits out an outage. A publication that gave up would be passed by the later ones of its key, and a backlog
 * in the template's buffer would block the application's own sends.
 */
final class ModulithExternalizer {
    private static final Log LOG = LogFactory.getLog(ModulithExternalizer.class);
    private static final PublicationTargetIdentifier LISTENER = PublicationTargetIdentifier.of(ModulithListener.ID);
    /** More publications wait in the database for their resubmission, so an outage never blocks a commit. */
    private static final int UNFINISHED_MAX = 100_000;

    private static final int RECORDING_THREADS = 2;
    private static final Duration OUTAGE_MAX = Duration.ofDays(1);

    private final ApplicationContext context;
    private final EventExternalizationConfiguration configuration;
    private final PayloadConverter converter;
    private final Producer producer;
    private final Observations observations;
    private final @Nullable EventPublicationRegistry registry;
    private final PublicationIds ids;
    private final StandardEvaluationContext expressions = new StandardEvaluationContext();
    private final Semaphore room = new Semaphore(UNFINISHED_MAX);
    private final SendOrder order = new SendOrder("keptlog-externalizer");
    private final ExecutorService recording = threads("keptlog-publications-", RECORDING_THREADS);
    private final Duration shutdownTimeout;
    /** An id leaves only after its result is in the database. */
    private final Set<UUID> sending = ConcurrentHashMap.newKeySet();
    /** How often each object is on its way. The registry has one entry for an object, however often it is published. */
    private final IdentityHashMap<Object, Integer> inProgress = new IdentityHashMap<>();

    private volatile boolean isStopping;
    private volatile @Nullable String lastFailure;

    ModulithExternalizer(
            ApplicationContext context,
            EventExternalizationConfiguration configuration,
            PayloadConverter converter,
            Producer.Builder producer,
            Observations observations,
            @Nullable EventPublicationRegistry registry,
            PublicationIds ids,
            Duration shutdownTimeout) {
        this.context = context;
        this.configuration = configuration;
        this.converter = converter;
        this.producer =
                producer.maxBlock(OUTAGE_MAX).deliveryTimeout(OUTAGE_MAX).build();
        this.observations = observations;
        this.registry = registry;
        this.ids = ids;
        this.shutdownTimeout = shutdownTimeout;
        expressions.setBeanResolver(new BeanFactoryResolver(context));
    }

    /** The queue is limited by {@code room}. What comes after the shutdown is dropped, and stays incomplete. */
    private static ExecutorService threads(String name, int count) {
        var factory = new CustomizableThreadFactory(name);
        factory.setDaemon(true);
        return new ThreadPoolExecutor(
                count,
                count,
                0,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                factory,
                new ThreadPoolExecutor.DiscardPolicy());
    }

    SendOrder order() {
        return order;
    }

    /** Never blocks. The result is complete at once. */
    CompletableFuture<Void> externalize(SendOrder.Slot slot, Object event) {
        synchronized (inProgress) {
            inProgress.merge(event, 1, Integer::sum);
        }
        if (!isStopping && room.tryAcquire()) {
            slot.fill(observations.continuing(() -> start(event)));
        } else {
            LOG.warn("A publication waits for its resubmission, because " + UNFINISHED_MAX
                    + " others are unfinished or the application stops: type="
                    + event.getClass().getName());
            letGo(event);
        }
        return CompletableFuture.allOf();
    }

    private void start(Object event) {
        UUID id = null;
        CompletableFuture<?> sent;
        try {
            id = registry == null ? null : ids.markProcessing(registry, event, LISTENER);
            if (id != null) {
                sending.add(id);
            }
            sent = send(event, id);
        } catch (RuntimeException | Error e) {
            sent = CompletableFuture.failedFuture(e);
        }
        var _ = record(id, sent, false, isSent -> {
            try {
                if (registry != null && isSent) {
                    registry.markCompleted(event, LISTENER);
                } else if (registry != null) {
                    registry.markFailed(event, LISTENER);
                }
            } catch (RuntimeException e) {
                letGo(event);
                throw e;
            }
            var _ = leave(event);
        });
    }

    /** For an event whose result is not stored, and which is therefore left to a resubmission. */
    private void letGo(Object event) {
        if (leave(event) && registry != null) {
            ids.forget(registry, event, LISTENER);
        }
    }

    /** Returns whether no other publication of this object is on its way. */
    private boolean leave(Object event) {
        synchronized (inProgress) {
            return inProgress.computeIfPresent(event, (same, count) -> count == 1 ? null : count - 1) == null;
        }
    }

    /**
     * Sends a stored publication on this thread, unless it is on its way or there is no room. It blocks as the producer does.
     *
     * @param mark stores whether the publication was sent
     */
    CompletableFuture<Void> resubmit(UnsentPublications.Row row, Consumer<Boolean> mark) {
        if (isStopping || isSending(row.id()) || !room.tryAcquire()) {
            return CompletableFuture.allOf();
        }
        sending.add(row.id());
        CompletableFuture<?> sent;
        try {
            Object event = row.event().get();
            if (event == null) {
                release(row.id());
                return CompletableFuture.allOf();
            }
            sent = send(event, row.id());
        } catch (RuntimeException | Error e) {
            sent = CompletableFuture.failedFuture(e);
        }
        return record(row.id(), sent, row.hasFailed(), mark);
    }

    boolean isSending(UUID publication) {
        return sending.contains(publication);
    }

    /** Waits until the producer has the events of all earlier commits, and returns false after the timeout. */
    boolean awaitQueued(Duration timeout) throws InterruptedException {
        var reached = new CountDownLatch(1);
        order.reserve().fill(reached::countDown);
        return reached.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
    }

    @Nullable
    String lastFailure() {
        return lastFailure;
    }

    private CompletableFuture<EventExternalized<Object, Receipt>> send(Object event, @Nullable UUID publication) {
        RoutingTarget target = configuration.determineTarget(event);
        Object payload = configuration.map(event);
        var mapped = new MappedEvent(event, payload);
        BrokerRouting routing = BrokerRouting.of(target, expressions);
        String destination = mapped.evaluate(routing::getTarget);
        String[] names = destination.split("/", 2);
        Assert.state(
                names.length == 2,
                () -> "The target of @Externalized must be stream/topic, such as shop/orders, not " + destination
                        + ".");

        Message message = converter.toMessage(payload);
        if (message.keyBytes() == null && target.getKey() != null) {
            message = message.withKey(mapped.<@Nullable String>evaluate(routing::getKey));
        }
        for (Map.Entry<String, Object> header :
                mapped.headers(configuration::getHeadersFor).entrySet()) {
            message = SpringMessages.withHeader(message, header.getKey(), header.getValue());
        }
        if (publication != null) {
            message = message.withId(message.id() == null ? publication.toString() : message.id())
                    .withIdempotencyKey(publication.toString());
        }
        return observations
                .send(names[0], names[1], message, traced -> producer.send(names[0], names[1], traced))
                .thenApply(receipt -> new EventExternalized<>(event, payload, target, receipt));
    }

    private CompletableFuture<Void> record(
            @Nullable UUID id, CompletableFuture<?> sent, boolean hasFailedBefore, Consumer<Boolean> mark) {
        return sent.handleAsync(
                (externalized, wrapped) -> {
                    Throwable failure = wrapped instanceof CompletionException ? wrapped.getCause() : wrapped;
                    try {
                        boolean isSent = failure == null || isRepeat(failure);
                        if (!isSent) {
                            lastFailure = "id=" + id + " " + failure;
                            if (!hasFailedBefore) {
                                LOG.error(
                                        "A publication was not sent, and waits for its resubmission: id=" + id,
                                        failure);
                            }
                        }
                        mark.accept(isSent);
                        if (externalized != null) {
                            context.publishEvent(externalized);
                        }
                    } catch (RuntimeException e) {
                        LOG.error("The result of a publication was not recorded: id=" + id, e);
                    } finally {
                        release(id);
                    }
                    return null;
                },
                recording);
    }

    private void release(@Nullable UUID id) {
        if (id != null) {
            sending.remove(id);
        }
        room.release();
    }

    /** The publication is stored already, with other bytes: the application has changed since the first try, for example. */
    private static boolean isRepeat(Throwable failure) {
        return failure instanceof KeptlogException refusal && refusal.code().equals("idempotency_key_reused");
    }

    /** Runs before the client and the database are closed, because this bean depends on them. */
    void shutDown() throws InterruptedException {
        try {
            if (!room.tryAcquire(UNFINISHED_MAX, shutdownTimeout.toNanos(), TimeUnit.NANOSECONDS)) {
                LOG.warn("Publications are left for their resubmission: count="
                        + (UNFINISHED_MAX - room.availablePermits()));
            }
        } finally {
            isStopping = true;
            recording.shutdownNow();
            var _ = order.close();
            producer.close(Duration.ZERO);
        }
    }
}
