// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;
import org.springframework.core.type.AnnotationMetadata;
import org.springframework.core.type.classreading.MetadataReaderFactory;
import org.springframework.util.ClassUtils;

/**
 * The types of events that this application knows, by name. They tell an event of another type from one whose sender has named its class
 * differently. Thread-safe. Only the application's code adds to them, never an event.
 */
final class KnownTypes {
    private static final Log LOG = LogFactory.getLog(KnownTypes.class);
    private static final String EXTERNALIZED = "org.springframework.modulith.events.Externalized";
    /** An entity often has the name of the sender's class, and is no event. */
    private static final List<String> ENTITIES = List.of("jakarta.persistence.", "org.springframework.data.");

    private final Map<String, Set<Class<?>>> byName = new ConcurrentHashMap<>();
    private final Set<String> searched = new HashSet<>();
    private final List<String> applicationPackages;

    KnownTypes(List<String> applicationPackages) {
        this.applicationPackages = applicationPackages;
    }

    void add(String name, Class<?> type) {
        byName.computeIfAbsent(name, first -> ConcurrentHashMap.newKeySet()).add(type);
    }

    void add(Class<?> type) {
        TypeNames.of(type).ifPresent(name -> add(name, type));
    }

    /** Adds the classes of the payload's kind, record or not, in its package, and the events that the application externalizes. */
    synchronized void addThoseAround(Class<?> payload) {
        ClassLoader loader = payload.getClassLoader();
        for (Class<?> own : TypeNames.withSubtypes(payload)) {
            if (searched.add(own.getPackageName() + " " + own.isRecord())) {
                search(
                        loader,
                        ClassUtils.classPackageAsResourcePath(own) + "/*.class",
                        type -> Record.class.getName().equals(type.getSuperClassName()) == own.isRecord()
                                && type.getAnnotationTypes().stream()
                                        .noneMatch(name -> ENTITIES.stream().anyMatch(name::startsWith)));
            }
        }
        for (String base : applicationPackages) {
            if (ClassUtils.isPresent(EXTERNALIZED, loader) && !base.isEmpty() && searched.add(base)) {
                search(
                        loader,
                        ClassUtils.convertClassNameToResourcePath(base) + "/**/*.class",
                        type -> type.isAnnotated(EXTERNALIZED));
            }
        }
    }

    private void search(ClassLoader loader, String pattern, Predicate<AnnotationMetadata> isEvent) {
        var resources = new PathMatchingResourcePatternResolver(loader);
        MetadataReaderFactory readers = MetadataReaderFactory.create(resources);
        try {
            for (Resource file : resources.getResources("classpath*:" + pattern)) {
                try {
                    AnnotationMetadata type = readers.getMetadataReader(file).getAnnotationMetadata();
                    if (type.isConcrete() && isEvent.test(type)) {
                        add(ClassUtils.forName(type.getClassName(), loader));
                    }
                } catch (IOException | ClassNotFoundException | LinkageError e) {
                    LOG.debug("A class that cannot be loaded is no type of this application: " + file, e);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException("The classes in " + pattern + " cannot be listed.", e);
        }
    }

    /** Whether the name is known, and only for classes that are neither a subtype nor a supertype of the payload's. */
    boolean isOtherThan(Class<?> payload, String name) {
        Set<Class<?>> known = byName.getOrDefault(name, Set.of());
        return !known.isEmpty()
                && known.stream().noneMatch(type -> payload.isAssignableFrom(type) || type.isAssignableFrom(payload));
    }
}
