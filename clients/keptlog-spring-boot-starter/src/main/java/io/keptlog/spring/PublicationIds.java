// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.UUID;
import java.util.WeakHashMap;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.NameMatchMethodPointcutAdvisor;
import org.springframework.aop.support.RootClassFilter;
import org.springframework.modulith.events.core.EventPublicationRegistry;
import org.springframework.modulith.events.core.EventPublicationRepository;
import org.springframework.modulith.events.core.PublicationTargetIdentifier;

/**
 * Learns the id of an event's publication, which Spring Modulith does not tell its listeners, by watching the registry mark it in the repository.
 * Looking it up by the event's JSON would confuse two equal events, and one of them would be dropped as a repeat.
 */
final class PublicationIds extends NameMatchMethodPointcutAdvisor {
    private static final long serialVersionUID = 1;
    private static final ThreadLocal<UUID> MARKED = new ThreadLocal<>();

    /** For one thread. */
    private final transient Map<UUID, WeakReference<UUID>> given = new WeakHashMap<>();

    PublicationIds() {
        super((MethodInterceptor) PublicationIds::watch);
        setClassFilter(new RootClassFilter(EventPublicationRepository.class));
        setMappedName("markProcessing");
    }

    private static @Nullable Object watch(MethodInvocation call) throws Throwable {
        if (call.getArguments()[0] instanceof UUID id) {
            MARKED.set(id);
        }
        return call.proceed();
    }

    /** Marks the publication as being processed, and returns its id unless that is in doubt. */
    @SuppressWarnings("ReferenceEquality")
    @Nullable
    UUID markProcessing(EventPublicationRegistry registry, Object event, PublicationTargetIdentifier listener) {
        MARKED.remove();
        registry.markProcessing(event, listener);
        UUID id = MARKED.get();
        if (id == null) {
            return null;
        }
        // If one object is published twice, the registry names the later publication for both. A resubmission has read
        // its own copy of the id.
        WeakReference<UUID> earlier = given.remove(id);
        given.put(id, new WeakReference<>(id));
        return earlier != null && earlier.get() == id ? null : id;
    }
}
