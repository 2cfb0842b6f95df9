// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import java.util.List;
import java.util.stream.Stream;

/**
 * The result of applying a file, or of a dry run. It has no secret.
 *
 * @param undeclared the things that exist although the file does not name them, without what is inside them, and then
 *     the options that are set on declared things although the file does not name them
 */
public record Outcome(List<Change> changes, List<Resource> undeclared, List<String> warnings) {

    /** @param name includes those of its parents, with slashes between them */
    public record Resource(String kind, String name) {
        static Resource stream(String name) {
            return new Resource("stream", name);
        }

        static Resource user(String name) {
            return new Resource("user", name);
        }

        Resource topic(String topicName) {
            return child("topic", topicName);
        }

        Resource queue(String queueName) {
            return child("queue", queueName);
        }

        Resource snsTopic(String topicName) {
            return child("sns_topic", topicName);
        }

        Resource subscription(String queueName) {
            return child("subscription", queueName);
        }

        Resource group(String groupName) {
            return child("group", groupName);
        }

        Resource inbox(String inboxName) {
            return child("inbox", inboxName);
        }

        Resource schedule(String scheduleName) {
            return child("schedule", scheduleName);
        }

        Resource key(String keyName) {
            return child("access_key", keyName);
        }

        Resource token(String tokenName) {
            return child("token", tokenName);
        }

        Resource option(String key) {
            return child("option", key);
        }

        private Resource child(String childKind, String childName) {
            return new Resource(childKind, name + "/" + childName);
        }

        @Override
        public String toString() {
            return kind.replace('_', ' ') + " " + name;
        }
    }

    /** @param action create, update or delete */
    public record Change(String action, Resource resource, List<String> details) {
        Change and(Change more) {
            return new Change(
                    action,
                    resource,
                    Stream.concat(details.stream(), more.details.stream()).toList());
        }

        @Override
        public String toString() {
            return action + " " + resource + (details.isEmpty() ? "" : ": " + String.join(", ", details));
        }
    }
}
