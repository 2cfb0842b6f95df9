// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.Event;
import io.keptlog.client.RejectException;
import java.time.Instant;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.springframework.core.MethodParameter;
import org.springframework.core.ResolvableType;
import org.springframework.core.convert.ConversionException;
import org.springframework.core.convert.ConversionService;
import org.springframework.core.convert.TypeDescriptor;
import org.springframework.messaging.MessageHeaders;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.messaging.handler.annotation.ValueConstants;
import org.springframework.util.Assert;
import org.springframework.util.MimeType;

/** Reads the value of a parameter with {@code @Header}. */
final class HeaderParameter {
    private static final TypeDescriptor TEXT = TypeDescriptor.valueOf(String.class);

    private final String name;
    private final ConversionService conversions;
    private final TypeDescriptor type;
    private final boolean isWrapped;
    private final boolean isRequired;
    private final @Nullable String defaultValue;

    /** @param declared the type of one value, which in a batch is that of the list's elements */
    HeaderParameter(
            MethodParameter parameter,
            ResolvableType declared,
            Header header,
            UnaryOperator<String> resolver,
            ConversionService conversions) {
        String named = header.name().isEmpty() ? parameter.getParameterName() : resolver.apply(header.name());
        Assert.state(named != null, "@Header needs a name, because the class was compiled without -parameters.");
        this.name = named;
        this.conversions = conversions;
        isWrapped = declared.toClass() == Optional.class;
        type = new TypeDescriptor(
                isWrapped ? declared.getGeneric() : declared, null, parameter.getParameterAnnotations());
        isRequired = header.required() && !isWrapped && !parameter.isOptional();
        if (!header.defaultValue().equals(ValueConstants.DEFAULT_NONE)) {
            defaultValue = resolver.apply(header.defaultValue());
        } else {
            defaultValue = !isRequired && type.getType() == boolean.class ? "false" : null;
        }
        Assert.state(
                conversions.canConvert(TEXT, type),
                "The header " + name + " is text, which cannot be converted to " + type.getName() + ".");
        Assert.state(
                isRequired || defaultValue != null || !type.isPrimitive(),
                "The optional header " + name + " needs a defaultValue, or a type that can be null.");
        if (defaultValue != null) {
            try {
                var _ = convert(defaultValue);
            } catch (RejectException e) {
                throw new IllegalStateException("The defaultValue is wrong. " + e.getMessage(), e);
            }
        }
    }

    /** @throws RejectException if the header is missing or of another type, which no retry would change */
    @Nullable
    Object read(Event event) {
        byte[] bytes = EventHeaders.lastBytes(event, name);
        Object value = null;
        if (bytes != null && (bytes.length > 0 || defaultValue == null)) {
            value = type.getType() == byte[].class ? bytes : convert(EventHeaders.text(name, bytes));
        }
        if (bytes == null) {
            value = standard(event);
        }
        if (value == null && defaultValue != null) {
            value = convert(defaultValue);
        }
        if (value == null && isRequired && defaultValue == null) {
            throw new RejectException("The header " + name + " is missing.");
        }
        return isWrapped ? Optional.ofNullable(value) : value;
    }

    /** A parameter of another type, such as {@code long id}, means a header of the sender that happens to have one of Spring's names. */
    private @Nullable Object standard(Event event) {
        Object value = EventHeaders.standard(event, name);
        Class<?> wanted = type.getObjectType();
        if (value == null || wanted.isInstance(value)) {
            return value;
        }
        if (wanted == Instant.class && name.equals(MessageHeaders.TIMESTAMP)) {
            return event.time();
        }
        return wanted == String.class || MimeType.class.isAssignableFrom(wanted) ? convert(value.toString()) : null;
    }

    private @Nullable Object convert(String text) {
        try {
            return type.getType() == byte[].class ? text.getBytes(UTF_8) : conversions.convert(text, TEXT, type);
        } catch (ConversionException e) {
            throw new RejectException("The header " + name + " cannot be read as " + type.getName() + ".", e);
        }
    }
}
