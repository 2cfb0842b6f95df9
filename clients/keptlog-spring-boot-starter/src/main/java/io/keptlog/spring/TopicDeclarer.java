// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Admin;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.TopicInfo;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/** Creates what {@link KeptlogTopic} beans declare, and checks what exists. Several instances of an application may do so at the same time. */
final class TopicDeclarer {
    private static final Log LOG = LogFactory.getLog(TopicDeclarer.class);
    private static final String COPIES = "replication_factor";
    /** A restart must not move a group's start, or undo what an operator has decided. */
    private static final Set<String> ONLY_FOR_NEW_GROUPS = Set.of("start", "paused");

    private final Admin admin;
    private final Map<GroupName, String> starts;

    /** The starts are those of listeners, for groups that are created here before their listener runs. */
    TopicDeclarer(Admin admin, Map<GroupName, String> starts) {
        this.admin = admin;
        this.starts = starts;
    }

    /** Groups come last, because they may name another topic for their dead letters. */
    void declare(List<KeptlogTopic> topics) {
        topics.forEach(topic -> explaining("topic " + topic, () -> declareTopic(topic)));
        for (KeptlogTopic topic : topics) {
            topic.groups.forEach((group, options) ->
                    explaining("group " + topic + "/" + group, () -> declareGroup(topic, group, options)));
        }
    }

    private static void explaining(String what, Runnable declaration) {
        try {
            declaration.run();
        } catch (KeptlogException e) {
            throw new IllegalStateException("The " + what + " could not be declared. " + e.getMessage(), e);
        }
    }

    private void declareTopic(KeptlogTopic declared) {
        TopicInfo actual = admin.topic(declared.stream, declared.name).orElseGet(() -> {
            admin.createStream(declared.stream);
            return admin.createTopic(declared.stream, declared.name, declared.partitions, declared.options);
        });
        declared.options.forEach((option, wanted) -> {
            String found = actual.options().getOrDefault(option, "");
            if (isLessDurable(option, found, wanted)) {
                throw new IllegalStateException(
                        "The topic " + declared + " is less durable than declared: its " + option + " is " + found
                                + ", not " + wanted + ". Use another topic, or declare that " + found + " is enough.");
            }
        });
        if (actual.partitions() < declared.partitions) {
            LOG.warn(
                    "A topic has fewer partitions than declared. Adding some moves keys, so that is left to you: topic="
                            + declared + " partitions=" + actual.partitions() + " declared=" + declared.partitions);
        }
    }

    private static boolean isLessDurable(String option, String found, String wanted) {
        if (option.equals(COPIES)) {
            return Integer.parseInt(found) < Integer.parseInt(wanted);
        }
        return KeptlogTopic.DURABILITY_OPTIONS.contains(option) && wanted.equals("persisted") && !found.equals(wanted);
    }

    private void declareGroup(KeptlogTopic topic, String group, Map<String, String> options) {
        Map<String, String> forNewGroup = new HashMap<>(options);
        forNewGroup.computeIfAbsent("start", option -> starts.get(new GroupName(topic.stream, topic.name, group)));
        if (admin.group(topic.stream, topic.name, group).isEmpty()) {
            admin.createGroup(topic.stream, topic.name, group, forNewGroup);
            return;
        }
        Map<String, String> declared = new HashMap<>(options);
        declared.keySet().removeAll(ONLY_FOR_NEW_GROUPS);
        if (!declared.isEmpty()) {
            admin.declareGroup(topic.stream, topic.name, group, declared).forEach(LOG::warn);
        }
    }
}
