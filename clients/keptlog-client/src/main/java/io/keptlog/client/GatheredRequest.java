// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.InFlightBatch.Attempt;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The attempts of a producer's next request to one owner, of one topic or several. For one thread. */
final class GatheredRequest {
    private final SharedRequests shared;
    private final int owner;
    private final List<Attempt> attempts = new ArrayList<>();
    private final Map<ProduceRequests, List<Attempt>> byTopic = new LinkedHashMap<>();
    private long bytes;
    private int messages;

    GatheredRequest(SharedRequests shared, int owner) {
        this.shared = shared;
        this.owner = owner;
    }

    boolean isEmpty() {
        return attempts.isEmpty();
    }

    int messages() {
        return messages;
    }

    /** Stands for the topic of the first attempt. */
    ProduceRequests firstTopic() {
        return attempts.get(0).sender().requests(owner);
    }

    /** Adds the attempt, and those that can follow it in the same request. Returns false if there is no room for it. */
    boolean offer(Attempt next) {
        ProduceRequests topic = next.sender().requests(owner);
        int topics = byTopic.size() + (byTopic.containsKey(topic) ? 0 : 1);
        long bytesMax = topics > 1 ? SharedRequests.BODY_MAX_BYTES : Long.MAX_VALUE;
        long length = bytes + MultiBatchBody.length(next);
        boolean mayShare = topics == 1
                || (topics <= SharedRequests.CALLS_MAX
                        && topic.canShare()
                        && firstTopic().canShare());
        if (!isEmpty() && !(mayShare && length <= bytesMax && topic.canCombine(attempts, next, length))) {
            return false;
        }
        List<Attempt> ofTopic = byTopic.computeIfAbsent(topic, first -> new ArrayList<>());
        for (Attempt more = next; more != null; more = topic.pollBehind(attempts, bytes, bytesMax)) {
            attempts.add(more);
            ofTopic.add(more);
            bytes += MultiBatchBody.length(more);
            messages += more.batch().messages.size();
        }
        return true;
    }

    /** See {@link ProduceRequests#send}. */
    void send(Runnable onPartialResponse) {
        if (byTopic.size() == 1) {
            firstTopic().send(attempts, onPartialResponse);
            return;
        }
        List<Call> calls = new ArrayList<>(byTopic.size());
        byTopic.forEach((topic, ofTopic) -> {
            Call call = topic.asCall(ofTopic);
            if (call != null) {
                calls.add(call);
            }
        });
        shared.send(calls, owner, onPartialResponse);
    }
}
