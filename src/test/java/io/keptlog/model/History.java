// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import com.google.common.base.Throwables;
import io.keptlog.model.server.Machine;
import io.keptlog.model.server.Server;
import io.keptlog.model.server.SimulatedServer;
import io.keptlog.model.server.Thresholds;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One run of some steps, with the checks at its end. */
final class History {
    private static final Instant BEGIN = Instant.parse("2027-01-01T00:00:00Z");

    private History() {}

    /** @param failure null if all rules were kept */
    record Outcome(Trace trace, @Nullable Throwable failure) {
        /** Empty if there is no failure. */
        String check() {
            return failure == null
                    ? ""
                    : failure instanceof Rule.Broken broken
                            ? broken.check
                            : failure.getClass().getName();
        }

        String report() {
            return trace
                    + (failure instanceof Rule.Broken
                            ? failure.getMessage()
                            : failure == null ? "" : ownStack(failure));
        }

        private static String ownStack(Throwable failure) {
            return Throwables.getStackTraceAsString(failure).replaceAll("\tat (org\\.|java\\.base/).*\\R", "");
        }
    }

    static Outcome simulate(Swarm swarm, List<Swarm.Step> steps) {
        boolean archives = steps.stream().anyMatch(step -> step.operation() == Operation.RESTORE);
        EarlierRelease release = swarm.has("upgrade", 25) ? EarlierRelease.choose(new Dice(swarm.seed())) : null;
        return simulate(swarm, release, archives, model -> take(model, steps));
    }

    static Outcome simulate(Swarm swarm, @Nullable EarlierRelease release, boolean archives, Consumer<Model> steps) {
        var trace = new Trace();
        var settings = new TreeMap<String, String>();
        if (archives) {
            settings.put("keptlog.archive.url", "file:///archive");
            settings.put("keptlog.archive.on-empty", "restore");
            settings.put("keptlog.sqs.master-secret", "a made-up master secret for the model");
        }
        trace.step("START " + settings);
        settings.putAll(Identities.settings(swarm));
        try {
            simulate(swarm, release, steps, settings, trace);
            return new Outcome(trace, null);
        } catch (AssertionError | RuntimeException | IOException e) {
            return new Outcome(trace, e);
        }
    }

    private static void simulate(
            Swarm swarm,
            @Nullable EarlierRelease release,
            Consumer<Model> steps,
            Map<String, String> settings,
            Trace trace)
            throws IOException {
        var machine = new Machine(swarm.seed(), release == null ? BEGIN : release.time());
        if (release != null) {
            trace.note("on the data of " + release.answers() + ", stream " + release.stream());
            release.unpack(machine);
        }
        try (var server = new SimulatedServer(machine, settings, swarm.has("gauges", 3), trace::note)) {
            if (swarm.has("small thresholds")) {
                Thresholds.shrinkTo(2 + swarm.below("thresholds", 4));
                trace.note("a threshold of 1,000 is " + Thresholds.of(1_000));
            }
            server.start();
            Model model = release == null ? newStream(swarm, server, trace, "s") : release.adopt(swarm, server, trace);
            server.onEnd(model::ended);
            steps.accept(model);
            Checks.drain(model);
            Space.requireAllGone(model);
        }
    }

    static Model newStream(Swarm swarm, Server server, Trace trace, String name) {
        var model = new Model(swarm, server, trace, name);
        model.api.http("POST", "/streams", Map.of("name", name)).insist();
        model.api.createKey(name);
        return model;
    }

    static void run(Model model, List<Swarm.Step> steps) {
        take(model, steps);
        Checks.drain(model);
    }

    private static void take(Model model, List<Swarm.Step> steps) {
        for (Swarm.Step step : steps) {
            model.begin(step.number(), step.operation().name());
            try {
                step.operation().action.accept(model, new Dice(step.seed()));
            } catch (Dice.NoChoice e) {
                model.trace.note("nothing to do");
            }
        }
    }
}
