// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

class SendOrderTest {
    private final BlockingQueue<String> sent = new LinkedBlockingQueue<>();

    @Test
    void aRollbackLetsTheLaterSlotsGoOn() throws InterruptedException {
        var order = new SendOrder("test", Duration.ofHours(1));
        SendOrder.Slot rolledBack = order.reserve();
        SendOrder.Slot slow = order.reserve();
        order.reserve().fill(() -> sent.add("third"));
        slow.fill(() -> sent.add("second"));

        rolledBack.cancel();

        assertThat(WithServer.take(sent, 2)).containsExactly("second", "third");
        assertThat(order.close()).isEmpty();
    }

    @Test
    void aCommitThatHangsHoldsUpOthersOnlyForAWhileAndItsSendIsNotLost() throws InterruptedException {
        var order = new SendOrder("test", Duration.ofMillis(50));
        SendOrder.Slot hanging = order.reserve();
        order.reserve().fill(() -> sent.add("later"));
        assertThat(WithServer.take(sent, 1)).containsExactly("later");

        hanging.fill(() -> sent.add("at last"));

        assertThat(WithServer.take(sent, 1)).containsExactly("at last");
        assertThat(order.close()).isEmpty();
    }
}
