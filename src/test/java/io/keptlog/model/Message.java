// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Base64;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A message in one topic. Its payload begins with its name. */
final class Message {
    static final int UNKNOWN = -1;

    final Topic topic;
    final String name;
    final String payload;
    final @Nullable String key;

    /** Its timestamp is after the first of these times, and not after the second. */
    long sentMillis;

    long latestMillis = Long.MAX_VALUE;

    /** The jobs of which it may be the dead letter. */
    final Set<Job> origins = new LinkedHashSet<>();

    /** Its own time of delivery, or 0. */
    long dueMillis;

    /** Its time had come before the clock was set back, so it may have expired. */
    boolean wasDue;

    /** The delay of a queue can give it such a time too. */
    boolean mayHaveTime;

    /** A send through SQS stores this delay of its queue with the message, so the topic's other groups wait too. */
    long queueDelayMillis;

    /** How long after it is due it expires, or 0. */
    long expiresMillis;
    /** The time in the past that its sender has named, from which it expires, or 0. */
    long meantForMillis;

    /** The task that its sender has named. */
    @Nullable
    String task;

    /** The name of its job, if it has one. */
    Names.@Nullable Name jobName;

    /** The other messages of its batch, if it is a last job. */
    List<Message> batch = List.of();
    /** The last job of its batch, if it is one of the others. */
    @Nullable
    Message lastJob;

    /** The id in its receipt, if that had one. */
    @Nullable
    String id;

    /** Its sender has made that id, as an outbox does. */
    boolean hasSendersId;

    int partition = UNKNOWN;
    long offset = UNKNOWN;

    /** False if the topic may never have had it, or may have lost it with an excuse. */
    boolean stored;

    boolean synced;

    /** The server may have put it here, at a time that the model does not know. */
    boolean copy;

    /** A client has sent it to this topic, whatever the server has copied here besides. */
    boolean sentHere = true;

    /** The topic has had it at most so often for all its groups, and so often for a single one. */
    int appends = 1;

    int addressedAppends;

    Message(Topic topic, String name, String payload, @Nullable String key, long sentMillis) {
        this.topic = topic;
        this.name = name;
        this.payload = payload;
        this.key = key;
        this.sentMillis = sentMillis;
    }

    static String payloadOf(JsonNode event) {
        return event.has("base64")
                ? new String(Base64.getDecoder().decode(event.path("base64").asString()), UTF_8)
                : event.has("data")
                        ? event.path("data").toString()
                        : event.path("text").asString();
    }

    static String nameOf(String payload) {
        return payload.startsWith("<m") ? payload.substring(0, payload.indexOf('>') + 1) : payload;
    }

    Stream<Job> jobs() {
        return topic.groups.stream().map(group -> group.job(this));
    }

    /** Each of these groups gets an append of its own, and the others get none. */
    void addressTo(List<Group> recipients) {
        appends = 0;
        // As with the server's other copies, no single offset belongs to it.
        copy = recipients.size() > 1;
        recipients.forEach(group -> group.job(this).mayBeAppended(1));
    }

    void mayBeAppended(int times) {
        appends += times;
        jobs().forEach(Job::mayGetMore);
    }

    boolean isIn(int wanted) {
        return !copy && partition == wanted;
    }

    boolean mayBeIn(int wanted) {
        return copy || addressedAppends > 0 || partition == UNKNOWN || partition == wanted;
    }

    @Override
    public String toString() {
        return name;
    }
}
