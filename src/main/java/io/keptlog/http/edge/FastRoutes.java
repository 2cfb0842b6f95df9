// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.util.UriUtils;

/** The table of all methods that are marked as {@link FastRoute}, built at the start from their mappings. Immutable. */
public final class FastRoutes {
    /** A request attribute with the status that meters count instead of the reply's, for a reply whose parts have statuses of their own. */
    public static final String METERED_STATUS = FastRoutes.class.getName() + ".status";

    /** A request attribute with what meters call a request whose body names its action. */
    public static final String METERED_NAME = FastRoutes.class.getName() + ".name";

    private final List<Route> routes = new ArrayList<>();

    /** Measures the requests of these routes. */
    public interface Times {
        /** @param failure what the request ended with, if it has no response */
        void record(boolean get, String pattern, int status, @Nullable Throwable failure, long nanos);
    }

    FastRoutes(Iterable<?> controllers) {
        for (Object controller : controllers) {
            for (Method method : controller.getClass().getDeclaredMethods()) {
                if (method.isAnnotationPresent(FastRoute.class)) {
                    routes.add(new Route(controller, method));
                }
            }
        }
    }

    /** @param path not yet decoded */
    @Nullable
    Route find(String httpMethod, String path) {
        for (Route route : routes) {
            if (route.httpMethod.equals(httpMethod) && route.matches(path)) {
                return route;
            }
        }
        return null;
    }

    static String httpMethodOf(Method route) {
        return Objects.requireNonNull(AnnotatedElementUtils.findMergedAnnotation(route, RequestMapping.class))
                .method()[0]
                .name();
    }

    static String patternOf(Method route) {
        return path(route.getDeclaringClass()) + path(route);
    }

    private static String path(AnnotatedElement element) {
        RequestMapping mapping = AnnotatedElementUtils.findMergedAnnotation(element, RequestMapping.class);
        return mapping == null || mapping.path().length == 0 ? "" : mapping.path()[0];
    }

    static final class Route {
        private final Object controller;
        private final Method method;
        private final FastRoute.Body body;
        private final boolean shareable;
        private final String httpMethod;
        private final String pattern;
        /** The text around the variables; one more than {@link #names}. */
        private final String[] texts;

        private final String[] names;

        private Route(Object controller, Method method) {
            method.setAccessible(true);
            this.controller = controller;
            this.method = method;
            this.body = method.getAnnotation(FastRoute.class).body();
            this.shareable = method.getAnnotation(FastRoute.class).shareable();
            this.httpMethod = httpMethodOf(method);
            this.pattern = patternOf(method);
            String[] parts = pattern.split("[{}]", -1);
            this.texts = new String[parts.length / 2 + 1];
            this.names = new String[parts.length / 2];
            for (int i = 0; i < parts.length; i++) {
                (i % 2 == 0 ? texts : names)[i / 2] = parts[i];
            }
        }

        String pattern() {
            return pattern;
        }

        FastRoute.Body body() {
            return body;
        }

        boolean isShareable() {
            return shareable;
        }

        private boolean matches(String path) {
            // Routes differ most at their ends.
            if (!path.endsWith(texts[names.length])) {
                return false;
            }
            int at = 0;
            for (int i = 0; i < names.length; i++) {
                int start = at + texts[i].length();
                if (!path.startsWith(texts[i], at) || segmentEnd(path, start) == start) {
                    return false;
                }
                at = segmentEnd(path, start);
            }
            return at + texts[names.length].length() == path.length();
        }

        /** @param path one that this route was found for */
        Map<String, String> variables(String path) {
            Map<String, String> variables = HashMap.newHashMap(names.length);
            int end = 0;
            for (int i = 0; i < names.length; i++) {
                int start = end + texts[i].length();
                end = segmentEnd(path, start);
                String segment = path.substring(start, end);
                variables.put(
                        names[i],
                        segment.indexOf('%') < 0 ? segment : UriUtils.decode(segment, StandardCharsets.UTF_8));
            }
            return variables;
        }

        private static int segmentEnd(String path, int start) {
            int slash = path.indexOf('/', start);
            return slash < 0 ? path.length() : slash;
        }

        /** @throws Exception what the controller has thrown */
        void handle(HttpServletRequest request, HttpServletResponse response) throws Exception {
            try {
                method.invoke(controller, request, response);
            } catch (InvocationTargetException e) {
                if (e.getCause() instanceof Error error) {
                    throw error;
                }
                throw e.getCause() instanceof Exception cause ? cause : e;
            }
        }
    }
}
