// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.BatchFailedException;
import io.keptlog.client.BatchHandler;
import io.keptlog.client.Event;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;

/** Cuts a batch where its type changes, so that each key stays in order, and gives each run to its method. */
final class BatchDispatcher implements BatchHandler {
    private final TypeRouter router;
    /** After a failure, the worker passes the same objects again. A run whose method has returned is not repeated then. */
    private final Set<Event> handled = Collections.newSetFromMap(Collections.synchronizedMap(new WeakHashMap<>()));

    /** The worker reports the failure of a whole call with its first event, which may be of another type. */
    private final Map<Event, ListenerEndpoint> failedIn = Collections.synchronizedMap(new WeakHashMap<>());

    private record Run(ListenerEndpoint listener, List<ListenerMethod.Argument> arguments) {}

    BatchDispatcher(TypeRouter router) {
        this.router = router;
    }

    @Override
    public void handle(List<Event> events) throws Exception {
        events.forEach(failedIn::remove);
        List<Run> runs = runsOf(events);
        for (int i = 0; i < runs.size(); i++) {
            List<ListenerMethod.Argument> arguments = runs.get(i).arguments();
            List<Event> own =
                    arguments.stream().map(ListenerMethod.Argument::event).toList();
            try {
                runs.get(i).listener().method().call(arguments);
            } catch (BatchFailedException e) {
                throw inWholeBatch(e, own);
            } catch (Exception | Error e) {
                failedIn.put(events.get(0), runs.get(i).listener());
                throw e;
            }
            if (i < runs.size() - 1) {
                handled.addAll(own);
            }
        }
    }

    /** Returns the listener that has failed, for the event with which the worker reports the failure. */
    Optional<ListenerEndpoint> failedWith(Event event) {
        return Optional.ofNullable(failedIn.get(event)).or(() -> router.find(event));
    }

    /** Reads all events first, so that one which cannot be read fails before any method is called. */
    private List<Run> runsOf(List<Event> events) {
        List<Run> runs = new ArrayList<>();
        for (Event event : events) {
            if (handled.contains(event)) {
                continue;
            }
            try {
                ListenerEndpoint listener = router.require(event);
                if (runs.isEmpty() || !runs.get(runs.size() - 1).listener().equals(listener)) {
                    runs.add(new Run(listener, new ArrayList<>()));
                }
                runs.get(runs.size() - 1).arguments().add(listener.method().read(event));
            } catch (RuntimeException e) {
                throw new BatchFailedException(event, e);
            }
        }
        return runs;
    }

    /** The method's index counts in its own list. */
    private static Exception inWholeBatch(BatchFailedException failure, List<Event> own) {
        int index = failure.indexIn(own);
        Throwable cause = Objects.requireNonNullElse(failure.getCause(), failure);
        return index < 0
                ? new IllegalStateException("The listener has named an event that is not in its list.", cause)
                : new BatchFailedException(own.get(index), cause);
    }
}
