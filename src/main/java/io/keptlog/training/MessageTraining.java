// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import java.io.IOException;
import java.time.Duration;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;

/** The part of the {@link TrainingRun} that produces and polls as Iggy's clients do, with each kind of login. */
final class MessageTraining {
    private static final List<String> TOPICS = List.of("replicated", "persisted");
    private static final int PARTITIONS = 6;
    private static final String MESSAGE =
            "{\"id\":0,\"payload\":\"" + Base64.getEncoder().encodeToString(new byte[1_000]) + "\"}";

    private final List<String> urls;
    private final List<String> logins;

    /** @param logins values of the header Authorization. The first one creates the topics */
    MessageTraining(List<String> urls, List<String> logins) throws IOException, InterruptedException {
        this.urls = urls;
        this.logins = logins;
        String streams = urls.getFirst() + "/streams";
        var _ = TrainingClient.post(streams, logins.getFirst(), Map.of("name", "training"));
        for (String durability : TOPICS) {
            var _ = TrainingClient.post(
                    streams + "/training/topics",
                    logins.getFirst(),
                    Map.of(
                            "name",
                            durability,
                            "partitions_count",
                            PARTITIONS,
                            "options",
                            Map.of("durability", durability)));
        }
    }

    void run(Duration length) throws ExecutionException, InterruptedException {
        TrainingClient.repeat(length, urls, this::step);
    }

    private void step(String url, int round) throws IOException, InterruptedException {
        String topic = url + "/streams/training/topics/" + TOPICS.get(round % 7 % 2);
        String login = logins.get(ThreadLocalRandom.current().nextInt(logins.size()));
        int partition = ThreadLocalRandom.current().nextInt(PARTITIONS);
        byte[] number = {(byte) partition, 0, 0, 0};
        String messages = String.join(",", Collections.nCopies(round % 20 == 0 ? 100 : 1, MESSAGE));
        String _ = TrainingClient.send(
                "POST",
                topic + "/messages",
                login,
                "{\"partitioning\":{\"kind\":\"partition_id\",\"value\":\""
                        + Base64.getEncoder().encodeToString(number) + "\"},\"messages\":[" + messages + "]}");
        String from =
                "/messages?consumer_id=1&kind=last&count=" + (round % 10 == 0 ? 100 : 1) + "&partition_id=" + partition;
        var _ = TrainingClient.send("GET", topic + from, login, "");
        if (round % 10 == 0) {
            var _ = TrainingClient.send(
                    "PUT",
                    topic + "/consumer-offsets",
                    login,
                    "{\"consumer_id\":1,\"partition_id\":" + partition + ",\"offset\":0}");
        }
    }
}
