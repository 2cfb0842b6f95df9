// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.Authenticator;
import io.keptlog.domain.ComputePlaces;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.Permissions;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Type;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.catalina.Valve;
import org.apache.catalina.core.StandardHost;
import org.apache.coyote.ContinueResponseTiming;
import org.apache.tomcat.util.buf.EncodedSolidusHandling;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.jackson.autoconfigure.JsonMapperBuilderCustomizer;
import org.springframework.boot.tomcat.servlet.TomcatServletWebServerFactory;
import org.springframework.boot.web.server.WebServerFactoryCustomizer;
import org.springframework.boot.web.servlet.FilterRegistration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.MethodParameter;
import org.springframework.core.Ordered;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpInputMessage;
import org.springframework.http.MediaType;
import org.springframework.http.converter.HttpMessageConverter;
import org.springframework.http.converter.HttpMessageConverters;
import org.springframework.security.web.firewall.HttpFirewall;
import org.springframework.security.web.firewall.RequestRejectedHandler;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.bind.annotation.RestControllerAdvice;
import org.springframework.web.filter.CorsFilter;
import org.springframework.web.filter.OncePerRequestFilter;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;
import org.springframework.web.servlet.mvc.method.annotation.RequestBodyAdviceAdapter;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.KeyDeserializer;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.cfg.CoercionAction;
import tools.jackson.databind.cfg.CoercionInputShape;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.type.LogicalType;

/** Configures Tomcat, the firewall, JSON and the admission of requests. */
@Configuration(proxyBeanMethods = false)
public class EdgeConfiguration implements WebMvcConfigurer {
    /**
     * The system buffers this much of a reply that the client has not read. By default it buffers 4 MB per connection, and hundreds of unread replies keep the server busy with
     * filling them.
     */
    private static final int SOCKET_SEND_BUFFER_BYTES = 512 << 10;
    /** How long the rest of a refused body is read and discarded, so that the client sees the reply instead of a connection reset. */
    private static final int UNREAD_BODY_MAX_MILLIS = 10_000;

    /** After Spring Security (−100), so that the caller is known. */
    static final int AFTER_SECURITY = 0;

    @Bean
    WebServerFactoryCustomizer<TomcatServletWebServerFactory> tomcatForTheContract(
            HttpSettings settings, ConnectionDrain drain) {
        TrustedProxies proxies = settings.trustedProxies();
        return factory -> {
            factory.setProtocol(HttpProtocol.class.getName());
            // There are no sessions, so Tomcat need not parse cookies.
            factory.getSettings().getSession().setTrackingModes(Set.of());
            factory.addEngineValves(new UnreadBody(Duration.ofMillis(UNREAD_BODY_MAX_MILLIS)));
            if (settings.accessLog() != null) {
                factory.addEngineValves(new AccessLog(settings.accessLog()));
            }
            factory.addEngineValves(proxies.valves().toArray(Valve[]::new));
            factory.addConnectorCustomizers(connector -> {
                String keep = EncodedSolidusHandling.PASS_THROUGH.getValue();
                connector.setEncodedSolidusHandling(keep);
                connector.setEncodedReverseSolidusHandling(keep);
                // Browsers and many webhooks do not escape these, and nobody can make them.
                connector.setProperty("relaxedQueryChars", "[]{}|^`\"<>\\");
                // A form is an event like any other body, not a source of parameters.
                connector.setParseBodyMethods("");
                if (connector.getProtocolHandler() instanceof HttpProtocol fair) {
                    fair.maxConnectionsPerAddress(settings.connectionsPerAddress(), proxies::contains);
                    fair.serve(connector, settings.connectionMemoryBytes());
                    drain.add(fair);
                }
                // With "Expect: 100-continue", a client gets a refusal before it sends a large body.
                connector.setProperty("continueResponseTiming", ContinueResponseTiming.ON_REQUEST_BODY_READ.toString());
                connector.setProperty("maxConnections", Integer.toString(settings.connections()));
                connector.setProperty("socket.txBufSize", Integer.toString(SOCKET_SEND_BUFFER_BYTES));
            });
            factory.addContextCustomizers(context -> {
                if (context.getParent() instanceof StandardHost host) {
                    host.setErrorReportValveClass(ErrorAdvice.TomcatErrors.class.getName());
                }
            });
        };
    }

    @Bean
    ConnectionDrain connectionDrain() {
        return new ConnectionDrain();
    }

    @Bean
    HttpFirewall httpFirewall() {
        return new PathFirewall();
    }

    @Bean
    RequestRejectedHandler requestRejectedHandler() {
        return (request, response, e) -> ErrorWriter.refuse(
                request, response, new KeptlogException(ErrorCode.BAD_REQUEST, PathFirewall.reason(e), "path"));
    }

    @Bean
    RequestBudget requestBudget(HttpSettings settings) {
        return new RequestBudget(
                settings.inFlightBytes(),
                RequestBudget.heldBy(settings.requestBodyBytes()),
                settings.requests(),
                settings.writesPerUser());
    }

    /** Half of the cores stay free for sends and claims. */
    @Bean
    ComputePlaces computePlaces() {
        return new ComputePlaces(Math.max(1, Runtime.getRuntime().availableProcessors() / 2), Duration.ofSeconds(30));
    }

    @Bean
    @FilterRegistration(order = AFTER_SECURITY)
    AdmissionFilter admissionFilter(HttpSettings settings, RequestBudget budget, ComputePlaces places) {
        return new AdmissionFilter(settings, budget, places);
    }

    @Bean
    @FilterRegistration(order = AFTER_SECURITY, urlPatterns = "/actuator/*")
    ActuatorErrors actuatorErrors() {
        return new ActuatorErrors();
    }

    @Bean
    CrossOrigin crossOrigin(HttpSettings settings) {
        return new CrossOrigin(settings.allowedOrigins());
    }

    @Bean
    @FilterRegistration(order = Ordered.HIGHEST_PRECEDENCE + 1)
    CorsFilter corsFilter(CrossOrigin origins) {
        return origins.filter();
    }

    /** Before the filter that observes requests, which would put secret paths into traces. */
    @Bean
    @FilterRegistration(order = Ordered.HIGHEST_PRECEDENCE)
    EdgeFilter edgeFilter(
            CrossOrigin origins,
            Authenticator authenticator,
            CatalogLease lease,
            Optional<DevelopmentMode> development,
            AdmissionFilter admission,
            ErrorAdvice errors,
            ListableBeanFactory beans,
            @Qualifier("requestInterceptor") HandlerInterceptor interceptor,
            FastRoutes.Times times) {
        String[] controllers = beans.getBeanNamesForAnnotation(RestController.class);
        var routes = new FastRoutes(Stream.of(controllers)
                .filter(name -> hasFastRoute(beans.getType(name)))
                .map(beans::getBean)
                .toList());
        var routers = new ArrayList<Router>();
        routers.add(new FastRouter(routes, origins, authenticator, interceptor));
        // An inbox takes any request, also one that is signed for AWS.
        beans.getBeanProvider(SecretRoute.class).forEach(route -> routers.add(new SecretUrlRouter(route)));
        beans.getBeanProvider(SignedRoute.class).forEach(route -> routers.add(new SignedRequestRouter(route)));
        development.ifPresent(mode -> routers.addFirst(new DevelopmentGuard(mode, routers)));
        var catalogUses = new CatalogUse.Routes(Stream.of(controllers).map(beans::getType));
        return new EdgeFilter(routers, catalogUses, lease, authenticator, origins, admission, errors, times);
    }

    /** Filters are made early, and the other controllers need not be. */
    private static boolean hasFastRoute(@Nullable Class<?> controller) {
        return controller != null
                && Stream.of(controller.getDeclaredMethods())
                        .anyMatch(method -> method.isAnnotationPresent(FastRoute.class));
    }

    /**
     * Refuses values of the wrong type instead of converting them: "1" is not a number, 1 is neither a string nor an enum value, and 1.0 is
     * not an integer. Also refuses members that appear twice.
     */
    @Bean
    JsonMapperBuilderCustomizer exactJson() {
        return json -> json.addModule(new SimpleModule().addKeyDeserializer(Integer.class, new IdKey()))
                .disable(MapperFeature.ALLOW_COERCION_OF_SCALARS)
                .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
                // Permissions that are null are not granted.
                .disable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
                .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                .withCoercionConfig(
                        LogicalType.Enum,
                        c -> c.setCoercion(CoercionInputShape.Integer, CoercionAction.Fail)
                                .setCoercion(CoercionInputShape.EmptyString, CoercionAction.Fail))
                .withCoercionConfig(
                        LogicalType.Textual,
                        c -> c.setCoercion(CoercionInputShape.Integer, CoercionAction.Fail)
                                .setCoercion(CoercionInputShape.Float, CoercionAction.Fail)
                                .setCoercion(CoercionInputShape.Boolean, CoercionAction.Fail));
    }

    /** Replies name manage_jobs only where it is granted, so that they are Iggy's for every other user. */
    @Bean
    JsonMapperBuilderCustomizer permissionsJson() {
        return json -> json.addMixIn(Permissions.GlobalPermissions.class, OnlyIfGranted.class)
                .addMixIn(Permissions.StreamPermissions.class, OnlyIfGranted.class)
                .addMixIn(Permissions.TopicPermissions.class, OnlyIfGranted.class);
    }

    interface OnlyIfGranted {
        @JsonInclude(JsonInclude.Include.NON_DEFAULT)
        boolean manageJobs();
    }

    /** An id as a member name. Only the shortest form is accepted, so that two names never mean the same resource. */
    private static final class IdKey extends KeyDeserializer {
        @Override
        public Object deserializeKey(String key, DeserializationContext context) {
            if (!key.matches("0|[1-9][0-9]{0,9}") || Long.parseLong(key) > Integer.MAX_VALUE) {
                return context.handleWeirdKey(Integer.class, key, "not an id");
            }
            return Integer.valueOf(key);
        }
    }

    /** JSON only: Spring would also read and write YAML, because the OpenAPI library brings a parser for it, which is not as strict. */
    @Override
    public void configureMessageConverters(HttpMessageConverters.ServerBuilder converters) {
        converters.configureMessageConvertersList(all ->
                all.removeIf(converter -> converter.getSupportedMediaTypes().contains(MediaType.APPLICATION_YAML)));
    }

    /**
     * Refuses JSON that is not UTF-8. Jackson would guess other encodings, and would accept overlong forms, by which two spellings become one
     * name. These bodies are small; produce bodies have their own parser.
     */
    @RestControllerAdvice
    static class Utf8Bodies extends RequestBodyAdviceAdapter {
        @Override
        public boolean supports(
                MethodParameter parameter, Type type, Class<? extends HttpMessageConverter<?>> converterType) {
            return true;
        }

        @Override
        public HttpInputMessage beforeBodyRead(
                HttpInputMessage message,
                MethodParameter parameter,
                Type type,
                Class<? extends HttpMessageConverter<?>> converterType)
                throws IOException {
            byte[] body = message.getBody().readAllBytes();
            try {
                var _ = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(body));
            } catch (CharacterCodingException e) {
                throw new KeptlogException(ErrorCode.INVALID_FORMAT, "The body is not valid UTF-8.");
            }
            return new BufferedMessage(message.getHeaders(), body);
        }

        /** A body that has already been read. */
        private record BufferedMessage(HttpHeaders headers, byte[] body) implements HttpInputMessage {
            @Override
            public HttpHeaders getHeaders() {
                return headers;
            }

            @Override
            public InputStream getBody() {
                return new ByteArrayInputStream(body);
            }
        }
    }

    /**
     * Gives unknown paths below {@code /actuator/} the usual error body. Spring answers them without a body, and fails on an encoded slash
     * in a health path.
     */
    static final class ActuatorErrors extends OncePerRequestFilter {
        @Override
        protected void doFilterInternal(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
                throws ServletException, IOException {
            boolean odd = request.getRequestURI().indexOf('%') >= 0;
            if (!odd) {
                chain.doFilter(request, response);
            }
            if (odd || (response.getStatus() == HttpServletResponse.SC_NOT_FOUND && !response.isCommitted())) {
                ErrorWriter.refuse(request, response, new KeptlogException(ErrorCode.NOT_FOUND, "No such endpoint."));
            }
        }
    }
}
