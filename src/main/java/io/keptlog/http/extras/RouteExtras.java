// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import jakarta.servlet.DispatcherType;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.core.MethodParameter;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpInputMessage;
import org.springframework.http.converter.HttpMessageConverter;
import org.springframework.web.bind.annotation.ControllerAdvice;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ValueConstants;
import org.springframework.web.context.request.RequestContextHolder;
import org.springframework.web.context.request.ServletRequestAttributes;
import org.springframework.web.method.HandlerMethod;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.HandlerMapping;
import org.springframework.web.servlet.mvc.method.annotation.RequestBodyAdviceAdapter;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.MissingNode;

/**
 * Applies {@link Extras} to the routes that Spring dispatches. What a route reads follows from its method: its {@code @RequestParam}s, its {@code @RequestHeader}s and the
 * record of its body. A route is checked before it runs, unless it is marked with {@link ChecksExtras}.
 */
@ControllerAdvice
public class RouteExtras extends RequestBodyAdviceAdapter implements HandlerInterceptor {
    private static final String ROUTE = Route.class.getName();

    private final JsonMapper mapper;

    RouteExtras(JsonMapper mapper) {
        this.mapper = mapper;
    }

    /** What is known about one request. */
    private static final class Route {
        /** With their defaults. */
        private final Map<String, @Nullable String> parameters = new HashMap<>();

        private final List<String> headers = new ArrayList<>();
        private boolean checksItself;
        private @Nullable BodyMembers body;
    }

    @Override
    public boolean preHandle(HttpServletRequest request, HttpServletResponse response, Object handler) {
        if (request.getDispatcherType() != DispatcherType.REQUEST
                || !(handler instanceof HandlerMethod method)
                || !method.getBeanType().getPackageName().startsWith("io.keptlog.")) {
            return true;
        }
        var route = new Route();
        route.checksItself = method.hasMethodAnnotation(ChecksExtras.class)
                || method.getBeanType().isAnnotationPresent(ChecksExtras.class);
        boolean hasBody = false;
        for (MethodParameter parameter : method.getMethodParameters()) {
            hasBody |= parameter.hasParameterAnnotation(RequestBody.class);
            RequestHeader header = parameter.getParameterAnnotation(RequestHeader.class);
            if (header != null) {
                route.headers.add(header.name().isEmpty() ? header.value() : header.name());
            }
            RequestParam query = parameter.getParameterAnnotation(RequestParam.class);
            if (query != null) {
                route.parameters.put(
                        query.name().isEmpty() ? query.value() : query.name(),
                        query.defaultValue().equals(ValueConstants.DEFAULT_NONE) ? null : query.defaultValue());
            }
        }
        request.setAttribute(ROUTE, route);
        if (!route.checksItself && !hasBody) {
            check(request, response, List::of);
        }
        return true;
    }

    @Override
    public boolean supports(MethodParameter parameter, Type type, Class<? extends HttpMessageConverter<?>> converter) {
        return true;
    }

    /** Runs before the body becomes a record, so that a misspelled member is reported as that, and not as a missing one. */
    @Override
    public HttpInputMessage beforeBodyRead(
            HttpInputMessage message,
            MethodParameter parameter,
            Type type,
            Class<? extends HttpMessageConverter<?>> converter)
            throws IOException {
        byte[] json = message.getBody().readAllBytes();
        bodyArrived(type, json);
        return new HttpInputMessage() {
            @Override
            public HttpHeaders getHeaders() {
                return message.getHeaders();
            }

            @Override
            public InputStream getBody() {
                return new ByteArrayInputStream(json);
            }
        };
    }

    private void bodyArrived(Type type, byte[] json) {
        if (RequestContextHolder.getRequestAttributes() instanceof ServletRequestAttributes current
                && current.getRequest().getAttribute(ROUTE) instanceof Route route
                && type instanceof Class<?> record
                && record.isRecord()) {
            try {
                route.body = new BodyMembers(record, mapper.readTree(json));
            } catch (JacksonException e) {
                // The converter reads the same bytes next, and reports this.
                return;
            }
            if (!route.checksItself) {
                check(current.getRequest(), Objects.requireNonNull(current.getResponse()), List::of);
            }
        }
    }

    /** The body as it was sent; a missing node if the route has none. */
    public static JsonNode body(HttpServletRequest request) {
        BodyMembers body = route(request).body;
        return body == null ? MissingNode.getInstance() : body.body();
    }

    /**
     * Checks the request's query, headers and body.
     *
     * @param first settings that the method's signature does not show, or whose effect only the controller knows
     */
    public static void check(HttpServletRequest request, HttpServletResponse response, Supplier<List<Setting>> first) {
        Route route = route(request);
        Map<?, ?> path =
                request.getAttribute(HandlerMapping.URI_TEMPLATE_VARIABLES_ATTRIBUTE) instanceof Map<?, ?> variables
                        ? variables
                        : Map.of();
        var extras = new Extras(response, () -> {
            List<Setting> all = new ArrayList<>(first.get());
            if (route.body != null) {
                all.addAll(route.body.settings());
            }
            route.parameters.forEach((name, absent) -> {
                String given = request.getParameter(name);
                all.add(Setting.withValue(
                        name, "Use the query parameter '" + name + "'.", given == null ? absent : given));
            });
            // A stream, topic or user has an id and a name, so another value need not mean another one.
            path.forEach((name, value) -> {
                if (name.equals("partition_id") || name.equals("consumer_id")) {
                    all.add(Setting.withValue(name.toString(), "The path says '" + name + "'.", value.toString()));
                }
            });
            if (!request.getMethod().equals("GET") && !request.getMethod().equals("HEAD")) {
                all.add(Setting.NO_DRY_RUN);
            }
            return all;
        });
        // Iggy's clients repeat parts of the path in the query.
        Set<String> read = new HashSet<>(route.parameters.keySet());
        if (request.getQueryString() != null) {
            path.forEach((name, value) -> {
                String repeated = request.getParameter(name.toString());
                if (value.equals(repeated) || value.equals(name + "=" + repeated)) {
                    read.add(name.toString());
                }
            });
        }
        extras.check(request, new Extras.Known(read, route.headers));
        if (route.body != null) {
            route.body.check(extras);
        }
    }

    private static Route route(HttpServletRequest request) {
        return (Route) Objects.requireNonNull(request.getAttribute(ROUTE), "Spring has not dispatched this request");
    }
}
