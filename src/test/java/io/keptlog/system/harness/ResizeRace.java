// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** Lets sends race with a change of a topic's partitions. Whichever comes first, no job may be lost or left behind. */
public final class ResizeRace {
    private static final int SENDS = 8;
    private static final int MILLIS_APART = 3;

    private ResizeRace() {}

    /** @param adds whether the topic goes from one partition to two, or from two to one */
    public static void run(Client admin, Client sender, boolean adds) {
        String topic = admin.newTopic(adds ? 1 : 2, "durability", "persisted");
        WorkGroup.create(admin, topic, "'order': 'key'");
        List<CompletableFuture<Reply>> sends = IntStream.rangeClosed(1, SENDS)
                .mapToObj(number -> CompletableFuture.supplyAsync(
                        () -> sender.send("POST", topic + "/events?key=" + MovingKeys.MOVES, "job"),
                        CompletableFuture.delayedExecutor(
                                (long) number * number * MILLIS_APART,
                                TimeUnit.MILLISECONDS,
                                Thread::startVirtualThread)))
                .toList();
        Reply resize = adds
                ? admin.post(topic + "/partitions", "{'partitions_count': 1}")
                : admin.delete(topic + "/partitions?partitions_count=1");
        sends.forEach(send -> send.join().expect(201));

        resize.expect(200, 204, 409);
        int partitions = admin.get(topic).at("/partitions_count").asInt();
        assertThat(partitions).isEqualTo(adds == (resize.status() != 409) ? 2 : 1);
        admin.get(topic).has("/partitions/" + (partitions - 1) + "/messages_count", SENDS);
    }
}
