// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.RejectException;
import io.keptlog.client.RunningJob;
import java.lang.annotation.Annotation;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.MethodParameter;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessageHeaders;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.messaging.handler.annotation.Headers;
import org.springframework.messaging.handler.annotation.Payload;
import org.springframework.messaging.support.GenericMessage;
import org.springframework.util.Assert;

/**
 * What one parameter of a listener takes from an event. In a batch, it is a list with that value for each event.
 *
 * @param payloadType null unless the parameter takes the payload
 * @param reader throws a {@link RejectException} if the event has no such value
 * @param isJob whether the parameter takes the {@link RunningJob}
 */
record ListenerParameter(@Nullable Type payloadType, Function<Event, @Nullable Object> reader, boolean isJob) {
    private static final Set<Class<?>> HONOURED = Set.of(Header.class, Headers.class, Payload.class);
    /** Annotations that say where a value comes from or goes, or how it is checked. Others, such as those of aspects, are not ours to judge. */
    private static final List<String> FOREIGN = List.of(
            "org.springframework.messaging.",
            "org.springframework.kafka.annotation.RetryableTopic",
            "org.springframework.web.bind.annotation.Request",
            "org.springframework.web.bind.annotation.PathVariable",
            "org.springframework.beans.factory.annotation.",
            "com.fasterxml.jackson.annotation.JsonView",
            "jakarta.inject.",
            "jakarta.ws.rs.",
            "javax.validation.");

    ListenerParameter(@Nullable Type payloadType, Function<Event, @Nullable Object> reader) {
        this(payloadType, reader, false);
    }

    /** Fails for a parameter that would not get what its author expects. */
    static ListenerParameter of(
            MethodParameter parameter, Class<?> beanType, boolean isBatch, ListenerSupport support) {
        Type wanted = wantedBy(GenericTypeResolver.resolveType(parameter.getGenericParameterType(), beanType), isBatch);
        ResolvableType type = ResolvableType.forType(wanted);
        parameter.initParameterNameDiscovery(new DefaultParameterNameDiscoverer());
        for (Annotation annotation : parameter.getParameterAnnotations()) {
            requireHonoured(annotation.annotationType());
        }
        MergedAnnotations annotations = MergedAnnotations.from(parameter.getParameterAnnotations());
        Assert.state(
                Stream.of(Header.class, Headers.class, Payload.class)
                                .filter(annotations::isPresent)
                                .count()
                        <= 1,
                "A parameter can have only one of @Header, @Headers and @Payload.");
        if (annotations.isPresent(Header.class)) {
            Header header = annotations.get(Header.class).synthesize();
            return new ListenerParameter(
                    null,
                    new HeaderParameter(parameter, type, header, support.resolver(), support.conversions())::read);
        } else if (type.toClass() == MessageHeaders.class) {
            return new ListenerParameter(null, EventHeaders::toMessageHeaders);
        } else if (annotations.isPresent(Headers.class)) {
            return headers(type);
        } else if (type.toClass() == Event.class) {
            return new ListenerParameter(null, event -> event);
        } else if (type.toClass() == RunningJob.class) {
            return new ListenerParameter(null, support.converter()::jobOf, true);
        }
        Payload payload = annotations
                .get(Payload.class)
                .synthesize(found -> found.isPresent())
                .orElse(null);
        Assert.state(
                payload == null || payload.expression().isEmpty(), "Keptlog cannot honour the expression of @Payload.");
        if (type.toClass() == Message.class) {
            Type inner = typeOf(type.getGeneric());
            Function<Event, @Nullable Object> reader = payload(inner, false, support.converter()).reader;
            return new ListenerParameter(
                    inner,
                    event -> new GenericMessage<>(
                            Objects.requireNonNull(reader.apply(event)), EventHeaders.toMessageHeaders(event)));
        }
        boolean mayBeNull = (!isBatch && parameter.isOptional()) || (payload != null && !payload.required());
        return payload(wanted, mayBeNull && !type.toClass().isPrimitive(), support.converter());
    }

    /** Also for the annotations of the method. */
    static void requireHonoured(Class<? extends Annotation> annotation) {
        boolean hasOurName =
                HONOURED.stream().anyMatch(own -> own.getSimpleName().equals(annotation.getSimpleName()));
        Assert.state(
                HONOURED.contains(annotation)
                        || !(hasOurName || FOREIGN.stream().anyMatch(annotation.getName()::startsWith)),
                "Keptlog cannot honour @" + annotation.getSimpleName() + " of " + annotation.getPackageName()
                        + ". A listener can use @Header, @Headers and @Payload of " + Header.class.getPackageName()
                        + ", and the annotations of jakarta.validation.");
    }

    /** The type of the value for one event. */
    private static Type wantedBy(Type parameter, boolean isBatch) {
        ResolvableType declared = ResolvableType.forType(parameter);
        ResolvableType element = declared.asCollection().getGeneric();
        if (!isBatch) {
            Assert.state(
                    !Set.of(Event.class, Message.class, RunningJob.class).contains(element.toClass()),
                    "A list of events needs batch = \"true\".");
            return parameter;
        }
        Assert.state(
                Collection.class.isAssignableFrom(declared.toClass())
                        && declared.toClass().isAssignableFrom(List.class)
                        && element.resolve() != null,
                "Each parameter of a batch listener must be a List with its element's type, not "
                        + parameter.getTypeName() + ".");
        return typeOf(element);
    }

    static Type typeOf(ResolvableType argument) {
        return argument.getType() instanceof ParameterizedType generic ? generic : argument.toClass();
    }

    private static ListenerParameter headers(ResolvableType type) {
        Class<?> values = type.getGeneric(1).toClass();
        Assert.state(
                type.toClass() == Map.class
                        && type.getGeneric(0).toClass().isAssignableFrom(String.class)
                        && Set.of(Object.class, String.class, byte[].class).contains(values),
                "@Headers needs a Map from String to Object, String or byte[], not " + type + ".");
        return new ListenerParameter(null, event -> EventHeaders.toMap(event, values));
    }

    private static ListenerParameter payload(Type type, boolean mayBeNull, PayloadConverter converter) {
        String name = type.getTypeName();
        Assert.state(
                Stream.of("org.springframework.messaging.", "org.springframework.kafka.", "org.apache.kafka.")
                                .noneMatch(name::startsWith)
                        && !type.equals(io.keptlog.client.Message.class),
                "A listener cannot take a " + name + ". An " + Event.class.getName() + " has the key and the headers.");
        converter.requireReadable(type);
        return new ListenerParameter(type, event -> {
            Object payload = converter.fromEvent(event, type);
            if (payload == null && !mayBeNull) {
                throw new RejectException("The payload is empty or null, but the listener needs a " + name + ".");
            }
            return payload;
        });
    }
}
