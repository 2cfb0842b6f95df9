// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.List;
import java.util.Objects;
import org.springframework.context.annotation.Configuration;
import org.springframework.http.MediaType;
import org.springframework.web.HttpMediaTypeNotAcceptableException;
import org.springframework.web.accept.ContentNegotiationStrategy;
import org.springframework.web.method.HandlerMethod;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.config.annotation.ContentNegotiationConfigurer;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/** Makes the routes that Spring dispatches read {@link Accept} as polls do. */
@Configuration(proxyBeanMethods = false)
class Negotiation implements WebMvcConfigurer, HandlerInterceptor {
    @Override
    public void configureContentNegotiation(ContentNegotiationConfigurer configurer) {
        ContentNegotiationStrategy strategy =
                request -> Accept.of(Objects.requireNonNull(request.getNativeRequest(HttpServletRequest.class)))
                        .forSpring();
        configurer.strategies(List.of(strategy));
    }

    /** Spring would make the change first, and then answer 406. */
    @Override
    public boolean preHandle(HttpServletRequest request, HttpServletResponse response, Object handler)
            throws HttpMediaTypeNotAcceptableException {
        if (request.getMethod().equals("POST")
                && handler instanceof HandlerMethod method
                && method.getReturnType().getParameterType().isRecord()
                && !Accept.of(request).allowsJson()) {
            throw new HttpMediaTypeNotAcceptableException(List.of(MediaType.APPLICATION_JSON));
        }
        return true;
    }
}
