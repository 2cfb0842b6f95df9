// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.Map;

/** Users who have a single permission. An operator with manage_jobs retries and skips jobs, and a reader changes nothing. */
final class Roles {
    private Roles() {}

    static void act(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        boolean managesJobs = dice.oneIn(2);
        String user = Users.create(model, Map.of("global", Map.of(managesJobs ? "manage_jobs" : "read_streams", true)));
        model.api.withLogin(Client.basic(user, Client.PASSWORD), () -> {
            requireRefusal(model, "POST", group.path + "/claims", "");
            requireRefusal(model, "PUT", group.path, Map.of("options", Map.of("lease", "1s")));
            if (managesJobs) {
                requireRefusal(model, "DELETE", group.path, "");
                Decisions.one(group, dice);
            } else {
                requireRefusal(model, "POST", group.path + "/jobs/0/0/cancel", "");
                requireRefusal(model, "POST", group.path + "/jobs/skip", Map.of("state", "scheduled"));
                requireRefusal(model, "POST", group.path + "/jobs/retry", Map.of("state", "dead"));
            }
        });
    }

    private static void requireRefusal(Model model, String method, String path, Object body) {
        Reply reply = model.api.http(method, path, body).once(403);
        Rule.SERVER_WORKS.require(!Api.isDone(reply), "%s %s was allowed without its permission", method, path);
    }
}
