// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.Event;
import io.keptlog.client.Message;
import io.keptlog.client.RejectException;
import io.keptlog.client.ReturnException;
import io.keptlog.client.RunningJob;
import io.keptlog.client.UnknownEventException;
import java.lang.reflect.Type;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.time.Duration;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.messaging.support.MessageBuilder;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.exc.InvalidDefinitionException;
import tools.jackson.databind.exc.InvalidFormatException;
import tools.jackson.databind.exc.InvalidTypeIdException;
import tools.jackson.databind.exc.UnrecognizedPropertyException;
import tools.jackson.databind.json.JsonMapper;

/** Turns the application's objects into messages, and events into objects. */
final class PayloadConverter {
    private static final Pattern CHARSET = Pattern.compile(";\\s*charset=\"?([^\";\\s]+)", Pattern.CASE_INSENSITIVE);
    private static final Pattern OBJECT = Pattern.compile("\uFEFF?\\s*\\{");
    private static final String UNFINISHED_OBJECT = "{\"\": \"\"";
    private static final Duration BROKEN_TYPE_DELAY = Duration.ofSeconds(10);
    private static final Log LOG = LogFactory.getLog(PayloadConverter.class);

    private final JsonMapper json;

    PayloadConverter(JsonMapper json) {
        this.json = AbsentPrimitives.addTo(json);
    }

    Message toMessage(Object payload) {
        Objects.requireNonNull(payload, "The payload must not be null. For an empty one, send an empty byte[].");
        if (payload instanceof Message message) {
            return TypeNames.withTask(message);
        }
        if (payload instanceof org.springframework.messaging.Message<?> spring) {
            return TypeNames.withTask(SpringMessages.withHeadersOf(spring, toMessage(spring.getPayload())));
        }
        if (payload instanceof MessageBuilder<?> builder) {
            return toMessage(builder.build());
        }
        if (payload instanceof Event event) {
            return TypeNames.withTask(event.toMessage());
        }
        if (payload instanceof byte[] bytes) {
            return Message.of(bytes);
        }
        if (payload instanceof String text) {
            return Message.text(text);
        }
        Message message = Message.of(json.writeValueAsBytes(payload)).withContentType("application/json");
        Class<?> type = payload instanceof Enum<?> constant ? constant.getDeclaringClass() : payload.getClass();
        return TypeNames.of(type)
                .map(name -> message.withTask(name).withHeader(TypeNames.HEADER, name))
                .orElse(message);
    }

    /** Returns the event's job, which writes its result and its progress with the application's mapper. */
    RunningJob jobOf(Event event) {
        return new MappedJob(event.job(), json);
    }

    /** Fails for a type that Jackson could read from no event. The trial's JSON breaks off, so no constructor is called with made-up values. */
    void requireReadable(Type type) {
        JavaType wanted = json.constructType(type);
        if (wanted.hasRawClass(byte[].class) || wanted.hasRawClass(String.class)) {
            return;
        }
        try {
            var _ = json.readValue((isList(wanted) ? "[" : "") + UNFINISHED_OBJECT, wanted);
        } catch (InvalidDefinitionException e) {
            throw new IllegalStateException(cannotConstruct(type, e), e);
        } catch (RuntimeException expected) {
            LOG.trace("Jackson knows how to construct " + type.getTypeName(), expected);
        }
    }

    private static boolean isList(JavaType type) {
        return type.isCollectionLikeType() || type.isArrayType();
    }

    private static String cannotConstruct(Type type, InvalidDefinitionException why) {
        return "Jackson cannot construct " + type.getTypeName() + ": " + why.getOriginalMessage();
    }

    /**
     * Reads JSON whatever the content type says, because curl and Iggy's clients send a wrong one or none.
     *
     * @return null for an empty payload and for JSON's null, unless the type is text or bytes
     * @throws RejectException if the payload is not of this type, which no retry would change
     * @throws UnknownEventException if the payload has a name that only newer code may know
     * @throws ReturnException if the fault is in the type, so that the event waits for a corrected application
     */
    @Nullable
    Object fromEvent(Event event, Type type) {
        if (type.equals(byte[].class)) {
            return event.payload();
        }
        String text = text(event);
        if (type.equals(String.class)) {
            return text;
        }
        try {
            return text.isEmpty()
                    ? null
                    : json.readValue(text.startsWith("\uFEFF") ? text.substring(1) : text, json.constructType(type));
        } catch (InvalidDefinitionException e) {
            LOG.error("An event waits until the application can read it: partition=" + event.partition() + " offset="
                    + event.offset() + ": " + cannotConstruct(type, e));
            throw new ReturnException(cannotConstruct(type, e), BROKEN_TYPE_DELAY);
        } catch (JacksonException e) {
            if (isList(json.constructType(type)) && OBJECT.matcher(text).lookingAt()) {
                throw new RejectException(
                        "The payload is a JSON object, but the listener takes a list. To get several events at once, set batch = \"true\".",
                        e);
            }
            String reason = "The payload cannot be read as " + type.getTypeName() + ": " + rootMessage(e);
            throw hasUnknownName(e) ? new UnknownEventException(reason, e) : new RejectException(reason, e);
        }
    }

    /** Whether the payload names a constant, a subtype or a member that this application lacks. */
    private static boolean hasUnknownName(JacksonException failure) {
        return switch (failure) {
            case InvalidTypeIdException subtype -> subtype.getTypeId() != null;
            case InvalidFormatException value ->
                value.getTargetType() != null && value.getTargetType().isEnum();
            default -> failure instanceof UnrecognizedPropertyException;
        };
    }

    /** A constructor's own complaint says more than Jackson's wrapper, and a reason is short. */
    private static String rootMessage(JacksonException failure) {
        Throwable root = NestedExceptionUtils.getMostSpecificCause(failure);
        return root instanceof JacksonException own ? own.getOriginalMessage() : root.toString();
    }

    private static String text(Event event) {
        Matcher named = CHARSET.matcher(Objects.requireNonNullElse(event.contentType(), ""));
        String charset = named.find() ? named.group(1) : UTF_8.name();
        try {
            return Charset.forName(charset)
                    .newDecoder()
                    .decode(ByteBuffer.wrap(event.payload()))
                    .toString();
        } catch (CharacterCodingException | IllegalArgumentException e) {
            throw new RejectException("The payload cannot be read as text in " + charset + ".", e);
        }
    }
}
