// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import tools.jackson.databind.JsonNode;

/**
 * Changes that must hold for the very next request. In a cluster, that request goes to a broker which was cut off from
 * ZooKeeper during the change. It may answer with a 5xx, but never from its old catalog.
 */
final class UnheardChanges {
    /** The model checks their effects with whatever it does next. */
    private static final List<BiConsumer<Model, Dice>> ORDINARY = List.of(
            Topics::create,
            Topics::purge,
            Topics::delete,
            Groups::update,
            Queues::create,
            Queues::delete,
            SnsTopic::subscribe);

    private enum Revoked {
        TOKEN,
        ACCESS_KEY,
        /** A reset of the password ends it. The simulated server accepts any password, so that is not tried. */
        SESSION,
        PERMISSIONS,
        USER
    }

    private UnheardChanges() {}

    static void any(Model model, Dice dice) {
        model.server.changeUnheard(
                () -> ORDINARY.get(dice.below(ORDINARY.size())).accept(model, dice));
    }

    /** Gives the name of a topic to a new one for a moment. The old topic keeps all its jobs, and gets no others. */
    static void rename(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics().filter(one -> !one.madeForQueue && !one.inherited));
        String aside = "renamed-" + model.step;
        model.server.changeUnheard(() -> {
            model.api.http("PUT", topic.path, Map.of("name", aside)).insist();
            model.api
                    .http("POST", model.stream + "/topics", Map.of("name", topic.name, "partitions_count", 1))
                    .insist();
        });
        int crashes = model.crashes;
        if (Api.isDone(send(model, topic))) {
            JsonNode successor = model.api.get(topic.path);
            Rule.CHANGES_HOLD_AT_ONCE.require(
                    successor.path("messages_count").asInt() > 0 || model.crashes > crashes,
                    "the new topic %s lacks its acknowledged message",
                    topic.name);
        }
        model.api.http("DELETE", topic.path, "").insist();
        model.api
                .http("PUT", model.stream + "/topics/" + aside, Map.of("name", topic.name))
                .insist();
    }

    /** The model knows no such message, so it also fails if one of its groups gets it later. */
    private static Reply send(Model model, Topic topic, int... refusals) {
        return model.api.http("POST", topic.path + "/events", "{}").once(refusals);
    }

    private static String logIn(Model model, String user) {
        return model.api
                .http("POST", "/users/login", Map.of("username", user, "password", Client.PASSWORD))
                .insist()
                .json()
                .requiredAt("/access_token/token")
                .asString();
    }

    static void revoke(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        Revoked kind = Revoked.values()[dice.below(Revoked.values().length)];
        String user = Users.create(model);
        String path = "/users/" + user;
        JsonNode token = model.api
                .http("POST", path + "/personal-access-tokens", Map.of("name", "laptop"))
                .insist()
                .json();
        JsonNode key = model.api
                .http(
                        "POST",
                        path + "/access-keys",
                        Map.of("stream", model.stream.replace("/streams/", ""), "name", "web"))
                .insist()
                .json();
        if (!token.has("token") || !key.has("secret_access_key")) {
            // A crash has taken a reply.
            throw new Dice.NoChoice();
        }
        String login = switch (kind) {
            case TOKEN -> "Bearer " + token.path("token").asString();
            case SESSION -> "Bearer " + logIn(model, user);
            default -> Client.basic(user, Client.PASSWORD);
        };
        model.server.changeUnheard(() -> {
            var call = switch (kind) {
                case TOKEN -> model.api.http("DELETE", path + "/personal-access-tokens/laptop", "");
                case ACCESS_KEY -> model.api.http("DELETE", path + "/access-keys/web", "");
                case SESSION ->
                    model.api.http("POST", path + "/password/reset", Map.of("new_password", "another word"));
                case PERMISSIONS ->
                    model.api.http("PUT", path + "/permissions", Map.of("permissions", Map.of("global", Map.of())));
                case USER -> model.api.http("DELETE", path, "");
            };
            call.insist();
        });
        model.users.remove(user);
        model.api.as(login, key, () -> {
            Reply reply = kind == Revoked.ACCESS_KEY
                    ? model.api.sqs("ListQueues", Map.of()).once(403)
                    : send(model, topic, 401, 403);
            Rule.CHANGES_HOLD_AT_ONCE.require(!Api.isDone(reply), "a revoked caller has got %s", reply);
        });
    }
}
