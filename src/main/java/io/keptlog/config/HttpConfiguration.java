// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import com.github.benmanes.caffeine.cache.Ticker;
import io.keptlog.http.edge.FastRoutes;
import io.keptlog.http.edge.HttpSettings;
import io.keptlog.http.edge.TrustedProxies;
import io.keptlog.keys.CertificateRenewal;
import io.keptlog.metrics.MessageTimes;
import io.keptlog.metrics.ServiceMeters;
import io.keptlog.service.status.ClientRegistry;
import io.keptlog.service.status.StatsService.RequestCount;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.OpenFileLimit;
import io.keptlog.settings.ServerAddress;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import jakarta.servlet.DispatcherType;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.Ordered;
import org.springframework.core.env.Environment;
import org.springframework.web.filter.RequestContextFilter;
import org.springframework.web.filter.ServerHttpObservationFilter;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.config.annotation.InterceptorRegistry;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/** The limits, filters and certificates of the web server. Spring finds the controllers by scanning {@code http}. */
@Configuration(proxyBeanMethods = false)
@Import({CertificateRenewal.class})
class HttpConfiguration {
    private static final String MAX_CONNECTIONS = "server.tomcat.max-connections";

    /** By default one address may hold three quarters of all connections, so that other clients can always connect. */
    @Bean
    HttpSettings httpSettings(KeptlogProperties properties, Environment environment) {
        var shares = properties.heapShares(ServerAddress.isEncrypted(environment));
        int connections = environment.getProperty(MAX_CONNECTIONS, Integer.class, shares.connections());
        OpenFileLimit.ofProcess().checkConnections(connections);
        Integer perAddress = properties.maxConnectionsPerAddress();
        return new HttpSettings(
                properties.maxRequestBody().toBytes(),
                properties.maxBodyWithoutMessages().toBytes(),
                properties.maxDecodedLines().toBytes(),
                properties.bytesInFlight(),
                properties.maxWritesInFlightPerUser(),
                connections,
                perAddress != null ? perAddress : Math.max(1, connections * 3 / 4),
                shares.connectionMemoryBytes(connections, properties.live().readers(shares)),
                properties.accessLog(),
                properties.allowedOrigins(),
                new TrustedProxies(properties.trustedProxies()),
                properties.live().heartbeat(),
                properties.live().stallTimeout());
    }

    @Bean
    FastRoutes.Times messageTimes(MeterRegistry registry) {
        return new MessageTimes(registry)::record;
    }

    /** After the filter for cross-origin requests. */
    @Bean
    FilterRegistrationBean<ServerHttpObservationFilter> requestTimes(ObservationRegistry observations) {
        var registration = new FilterRegistrationBean<>(new ServerHttpObservationFilter(observations));
        registration.setOrder(Ordered.HIGHEST_PRECEDENCE + 2);
        registration.setDispatcherTypes(DispatcherType.REQUEST, DispatcherType.ASYNC);
        return registration;
    }

    /** Disabled: the dispatcher servlet sets the request context itself, and no filter before it needs one. */
    @Bean
    FilterRegistrationBean<RequestContextFilter> requestContextFilter() {
        var registration = new FilterRegistrationBean<>(new RequestContextFilter());
        registration.setEnabled(false);
        return registration;
    }

    @Bean
    WebMvcConfigurer requestInterceptors(ObjectProvider<HandlerInterceptor> interceptors) {
        return new WebMvcConfigurer() {
            @Override
            public void addInterceptors(InterceptorRegistry registry) {
                interceptors.orderedStream().forEach(registry::addInterceptor);
            }
        };
    }

    @Bean
    RequestCount requestCount(ServiceMeters meters) {
        return meters::httpRequests;
    }

    @Bean
    ClientRegistry clientRegistry() {
        return new ClientRegistry(Ticker.systemTicker());
    }
}
