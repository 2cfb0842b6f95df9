// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.definitions.Outcome.Resource;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Lists the things that a file does not name, as far as a user may read them. */
final class Undeclared {
    private final Set<Resource> declared;
    private final List<Resource> found = new ArrayList<>();

    private Undeclared(Set<Resource> declared) {
        this.declared = declared;
    }

    static List<Resource> find(CatalogState state, int userId, Set<Resource> declared) {
        var search = new Undeclared(declared);
        Permissions held = Applicant.permissions(state, userId);
        for (StreamEntry stream : state.streams().values()) {
            Resource resource = Resource.stream(stream.name());
            if (held.on(stream.id()).readTopics() && search.visit(resource)) {
                stream.topics().values().stream()
                        .filter(topic -> !topic.options().isMadeForSns())
                        .forEach(topic -> search.visit(resource, topic, held));
                stream.snsTopics().values().forEach(topic -> search.visit(resource.snsTopic(topic.name()), topic));
            }
        }
        // Only those who may change a user can declare it, so they may also see its keys and tokens.
        for (UserEntry user : state.users().values()) {
            Resource resource = Resource.user(user.username());
            if (declared.contains(resource)) {
                Exporter.keys(state, user).forEach(key -> search.visit(resource.key(key.name())));
                user.tokens().keySet().forEach(name -> search.visit(resource.token(name)));
            } else if (held.everywhere().readUsers() && !user.isRoot()) {
                search.visit(resource);
            }
        }
        return List.copyOf(search.found);
    }

    /**
     * Returns the unpaused schedules that some file has declared and this one does not, in the streams that it does declare.
     *
     * @param undeclared the result of {@link #find} for that file
     */
    static List<Resource> activeSchedules(CatalogState state, Set<Resource> undeclared) {
        var active = new ArrayList<Resource>();
        for (StreamEntry stream : state.streams().values()) {
            Resource parent = Resource.stream(stream.name());
            for (TopicEntry topic : stream.topics().values()) {
                Resource resource = parent.topic(topic.name());
                QueueEntry queue = topic.soleQueue();
                // The list names an undeclared topic or queue, but not the schedules in it.
                boolean wholeTopic = undeclared.contains(resource)
                        || (queue != null && undeclared.contains(parent.queue(queue.name())));
                topic.schedules().values().stream()
                        .filter(schedule -> schedule.runsFor(Declarer.FILE))
                        .map(schedule -> resource.schedule(schedule.name()))
                        .filter(schedule -> wholeTopic || undeclared.contains(schedule))
                        .forEach(active::add);
            }
        }
        return active;
    }

    private void visit(Resource stream, TopicEntry topic, Permissions held) {
        Resource resource = stream.topic(topic.name());
        QueueEntry queue = topic.soleQueue();
        if (queue != null && !declared.contains(resource)) {
            visit(stream.queue(queue.name()));
        } else if (visit(resource)) {
            topic.groups().values().forEach(group -> visit(resource.group(group.name())));
            if (held.on(topic.streamId(), topic.id()).manageTopic()) {
                topic.inboxes().keySet().forEach(name -> visit(resource.inbox(name)));
                topic.schedules().keySet().forEach(name -> visit(resource.schedule(name)));
            }
        }
    }

    private void visit(Resource resource, SnsTopicEntry topic) {
        if (visit(resource)) {
            topic.subscriptions().keySet().forEach(queue -> visit(resource.subscription(queue)));
        }
    }

    /** Returns whether the resource is declared. */
    private boolean visit(Resource resource) {
        if (!declared.contains(resource)) {
            found.add(resource);
            return false;
        }
        return true;
    }
}
