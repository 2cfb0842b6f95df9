// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import com.google.common.collect.Maps;
import io.keptlog.system.harness.Client;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/** Users who set options or hold jobs, and then leave. The model learns nothing from that, because no job may end by it. */
final class Users {
    private static final Map<String, ?> EVERYTHING = Map.of(
            "global",
            Maps.toMap(List.of("manage_streams", "manage_topics", "poll_messages", "send_messages"), name -> true));

    private static final List<BiConsumer<Model, Dice>> DEEDS = List.of(
            Groups::create,
            Queues::create,
            Queues::update,
            Groups::nameDeadLetterTopic,
            (model, dice) -> Workers.poll(dice.pick(model.groups()), 2));

    private Users() {}

    static void actAndLeave(Model model, Dice dice) {
        String user = create(model);
        model.api.as(user, () -> act(model, dice));
        if (dice.oneIn(2)) {
            leave(model, dice);
        }
    }

    static void act(Model model, Dice dice) {
        DEEDS.get(dice.below(DEEDS.size())).accept(model, dice);
    }

    static String create(Model model) {
        return create(model, EVERYTHING);
    }

    static String create(Model model, Map<String, ?> permissions) {
        String user = "user-" + model.stream.replace("/streams/", "") + "-" + model.step;
        model.api
                .http(
                        "POST",
                        "/users",
                        Map.of("username", user, "password", Client.PASSWORD, "permissions", permissions))
                .insist();
        model.users.add(user);
        return user;
    }

    static void leave(Model model, Dice dice) {
        String user = dice.pick(model.users.stream());
        model.aUserHasLeft = true;
        String path = "/users/" + user;
        // The user may have left in the same way before, so these writes may change nothing.
        switch (dice.below(4)) {
            case 0 -> ConditionalWrites.replace(model, dice, path, path, Map.of("status", "inactive"), false);
            case 1 ->
                ConditionalWrites.replace(
                        model,
                        dice,
                        path,
                        path + "/permissions",
                        Map.of("permissions", Map.of("global", Map.of())),
                        false);
            default -> delete(model, user);
        }
    }

    static void delete(Model model, String user) {
        String path = "/users/" + user;
        if (model.api.http("DELETE", path, "").insist(409).status() == 409) {
            // Something sends with this user's permissions. A deactivation is never refused, and a deletion after it
            // isn't either.
            model.api.http("PUT", path, Map.of("status", "inactive")).insist();
            model.api.http("DELETE", path, "").insist();
        }
        model.users.remove(user);
    }
}
