// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.Filter;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import org.apache.catalina.connector.Request;
import org.apache.catalina.connector.Response;
import org.apache.catalina.valves.ValveBase;
import org.springframework.boot.tomcat.servlet.TomcatServletWebServerFactory;
import org.springframework.boot.web.server.WebServerFactoryCustomizer;
import org.springframework.boot.web.servlet.FilterRegistration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.http.HttpHeaders;

/**
 * Lets the server work below a prefix such as {@code /log/}. Every link that it sends is relative, so it need not know a prefix that the proxy
 * removes. A prefix that the proxy passes on ({@code server.servlet.context-path}) is removed before any filter sees the path.
 */
@Configuration(proxyBeanMethods = false)
class PathPrefix {
    @Bean
    WebServerFactoryCustomizer<TomcatServletWebServerFactory> withoutContextPath() {
        return factory -> factory.addContextCustomizers(context -> {
            if (!context.getPath().isEmpty()) {
                context.getPipeline().addValve(new RemovePrefix());
            }
        });
    }

    /** The library's own redirect starts at the root. */
    @Bean
    @FilterRegistration(order = EdgeConfiguration.AFTER_SECURITY, urlPatterns = "/swagger-ui.html")
    Filter relativeRedirect() {
        return (request, response, chain) ->
                chain.doFilter(request, new HttpServletResponseWrapper((HttpServletResponse) response) {
                    @Override
                    public void addHeader(String name, String value) {
                        boolean fromRoot = HttpHeaders.LOCATION.equalsIgnoreCase(name) && value.startsWith("/");
                        super.addHeader(name, fromRoot ? value.substring(1) : value);
                    }
                });
    }

    private static final class RemovePrefix extends ValveBase {
        RemovePrefix() {
            super(true);
        }

        @Override
        public void invoke(Request request, Response response) throws IOException, ServletException {
            // An asynchronous request comes by a second time.
            if (!(request.getRequest() instanceof BelowPrefix)) {
                request.setRequest(new BelowPrefix(request.getRequest()));
            }
            getNext().invoke(request, response);
        }
    }

    private static final class BelowPrefix extends HttpServletRequestWrapper {
        private final String path;

        BelowPrefix(HttpServletRequest request) {
            super(request);
            path = request.getRequestURI().substring(request.getContextPath().length());
        }

        @Override
        public String getContextPath() {
            return "";
        }

        @Override
        public String getRequestURI() {
            return path;
        }
    }
}
