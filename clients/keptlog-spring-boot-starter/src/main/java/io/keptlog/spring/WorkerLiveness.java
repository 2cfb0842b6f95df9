// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.util.HashSet;
import java.util.Set;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.availability.ApplicationAvailability;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.context.ApplicationContext;

/** Keeps the application's liveness broken while the worker of a queue is stuck, so that it is restarted. Thread-safe. */
final class WorkerLiveness {
    private static final Log LOG = LogFactory.getLog(WorkerLiveness.class);

    private final ApplicationContext context;
    private final Set<String> stuck = new HashSet<>();

    WorkerLiveness(ApplicationContext context) {
        this.context = context;
    }

    synchronized void report(String queue, boolean isStuck) {
        if (isStuck && stuck.add(queue)) {
            LOG.error("The worker of a queue is stuck and can run no job, so the application needs a restart: queue="
                    + queue);
            publish(LivenessState.BROKEN);
        } else if (!isStuck && stuck.remove(queue)) {
            LOG.info("The worker of a queue is no longer stuck: queue=" + queue);
            if (stuck.isEmpty()) {
                publish(LivenessState.CORRECT);
            }
        }
    }

    /** Leaves the liveness alone if another part of the application has broken it. */
    private void publish(LivenessState state) {
        context.getBeanProvider(ApplicationAvailability.class).ifUnique(availability -> {
            AvailabilityChangeEvent<LivenessState> last = availability.getLastChangeEvent(LivenessState.class);
            if (last == null || last.getState() == LivenessState.CORRECT || last.getSource() == this) {
                AvailabilityChangeEvent.publish(context, this, state);
            }
        });
    }
}
