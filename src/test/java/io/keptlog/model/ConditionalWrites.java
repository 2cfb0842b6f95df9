// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;

/** A write with If-Match or If-None-Match has the effect of a plain one while its condition holds, and is refused otherwise. */
final class ConditionalWrites {
    private ConditionalWrites() {}

    /**
     * Replaces settings of something that exists. Half of the calls have a condition.
     *
     * @param resource the path whose GET returns the ETag
     * @param changes true if the write is known to change the settings, and so to outdate that tag
     */
    static void replace(Model model, Dice dice, String resource, String path, Object body, boolean changes) {
        if (dice.oneIn(2)) {
            model.api.http("PUT", path, body).insist();
            return;
        }
        requireRefusal(model.api.http("PUT", path, body, "If-Match", "\"another\""));
        String tag = model.api.http("GET", resource, "").insist().header("ETag");
        write(model, path, body, changes, "If-Match", tag);
    }

    /** Creates something that does not exist. Half of the calls have a condition. */
    static void create(Model model, Dice dice, String path, Object body) {
        if (dice.oneIn(2)) {
            model.api.http("PUT", path, body).insist();
        } else {
            write(model, path, body, true, "If-None-Match", "*");
        }
    }

    /** Purges a stream or a topic. Half of the calls have a condition, and are repeated as after a lost reply. */
    static void purge(Model model, Dice dice, String resource) {
        String path = resource + "/purge";
        if (dice.oneIn(2)) {
            model.api.http("DELETE", path, "").insist();
            return;
        }
        String tag = model.api.http("GET", resource, "").insist().header("Keptlog-Purge-Tag");
        Api.Call call = model.api.http("DELETE", path, "", "If-Match", tag);
        if (Api.isInDoubt(call.once())) {
            model.api.http("DELETE", path, "").insist();
        }
        requireRefusal(call);
    }

    /** Tries to delete something that exists under a condition that does not hold. */
    static void requireKept(Model model, String path) {
        requireRefusal(model.api.http("DELETE", path, "", "If-Match", "\"another\""));
    }

    private static void write(Model model, String path, Object body, boolean changes, String... condition) {
        Api.Call call = model.api.http("PUT", path, body, condition);
        if (Api.isInDoubt(call.once())) {
            // The write may have outdated its own condition.
            model.api.http("PUT", path, body).insist();
        } else if (changes) {
            requireRefusal(call);
        }
    }

    private static void requireRefusal(Api.Call call) {
        Reply reply = call.once(412);
        Rule.STALE_WRITE_IS_REFUSED.require(!Api.isDone(reply), "a write with a false condition has got %s", reply);
    }
}
