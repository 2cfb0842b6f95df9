// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sns;

import com.google.common.collect.Maps;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Finding;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.sns.FailingQueues.Refusal;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the SNS subscriptions that need an operator's attention, because their queue is missing or makes Publish fail.
 * Thread-safe.
 */
public final class SnsAttention {
    private static final Duration ASKING_MAX = Duration.ofSeconds(1);
    /** The most findings that are listed for missing queues, and the most for failing queues. */
    private static final int LISTED_MAX = 100;

    private final Catalog catalog;
    private final FailingQueues failing;
    private final AllBrokers.Query<String, Refusal[]> everywhere;

    public SnsAttention(Catalog catalog, FailingQueues failing, Optional<AllBrokers> brokers) {
        this.catalog = catalog;
        this.failing = failing;
        everywhere = brokers.orElse(AllBrokers.ONLY_THIS)
                .register(
                        "sns-refusals",
                        String.class,
                        Refusal[].class,
                        nothing -> failing.recent().stream().limit(LISTED_MAX).toArray(Refusal[]::new));
    }

    /** Returns the findings for all streams from what this server knows, without asking other brokers. */
    public List<Finding> known() {
        return findings(catalog.state().streams().values(), failing.recent());
    }

    /** Returns the findings from all brokers, but only for the streams whose topics this user may read. */
    public List<Finding> list(int userId) {
        CatalogState state = catalog.state();
        UserEntry user = state.users().get(userId);
        List<StreamEntry> streams = state.streams().values().stream()
                .filter(stream -> !stream.snsTopics().isEmpty()
                        && user != null
                        && user.effectivePermissions().on(stream.id()).readTopics())
                .toList();
        return streams.isEmpty()
                ? List.of()
                : findings(
                        streams,
                        everywhere.ask("", Deadline.in(ASKING_MAX)).replies().stream()
                                .flatMap(Stream::of)
                                .toList());
    }

    private static List<Finding> findings(Collection<StreamEntry> streams, List<Refusal> refusals) {
        var reasons = new HashMap<String, String>();
        refusals.forEach(one -> reasons.put(one.streamId() + "/" + one.queue(), one.reason()));
        var broken = new ArrayList<Finding>();
        var failed = new ArrayList<Finding>();
        for (StreamEntry stream : streams) {
            for (SnsTopicEntry topic : stream.snsTopics().values()) {
                String name = stream.name() + "/" + topic.name();
                var subject = Finding.Subject.inStream(Finding.Subject.Kind.SNS_TOPIC, stream.id());
                for (String queue : Maps.filterValues(topic.subscriptions(), one -> !one.dropped())
                        .keySet()) {
                    String reason = reasons.get(stream.id() + "/" + queue);
                    if (!stream.queues().containsKey(queue)) {
                        broken.add(Finding.warning(
                                        Finding.Reason.SUBSCRIPTION_BROKEN,
                                        "The SNS topic " + name + " drops the copies for the queue " + queue
                                                + ", which does not exist.")
                                .about(subject));
                    } else if (reason != null) {
                        failed.add(Finding.critical(
                                        Finding.Reason.PUBLISH_FAILING,
                                        "Publishing to the SNS topic " + name + " fails because of the queue " + queue
                                                + ": " + reason)
                                .about(subject));
                    }
                }
            }
        }
        return Stream.concat(failed.stream().limit(LISTED_MAX), broken.stream().limit(LISTED_MAX))
                .toList();
    }
}
