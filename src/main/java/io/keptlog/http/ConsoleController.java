// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.http.edge.Accept;
import io.swagger.v3.oas.annotations.Hidden;
import jakarta.servlet.http.HttpServletRequest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.io.ClassPathResource;
import org.springframework.core.io.Resource;
import org.springframework.http.CacheControl;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.http.ResponseEntity;
import org.springframework.util.DigestUtils;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.servlet.config.annotation.ResourceHandlerRegistry;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/** Serves the console to browsers; other clients get a line of text. */
@RestController
class ConsoleController {
    private static final String BANNER =
            "Keptlog, a message log over HTTP.\nConsole: open this address in a browser. API reference: /swagger-ui.html\n";
    private static final MediaType HTML = new MediaType(MediaType.TEXT_HTML, StandardCharsets.UTF_8);

    /** Browsers ask for text/html; curl and API clients do not. */
    @Hidden
    @GetMapping("/")
    ResponseEntity<byte[]> root(HttpServletRequest request) throws IOException {
        boolean browser = Accept.of(request).names(MediaType.TEXT_HTML);
        return ResponseEntity.ok()
                .contentType(browser ? HTML : MediaType.TEXT_PLAIN)
                .varyBy(HttpHeaders.ACCEPT)
                .cacheControl(CacheControl.noCache())
                .body(
                        browser
                                ? new ClassPathResource("console/index.html").getContentAsByteArray()
                                : BANNER.getBytes(StandardCharsets.US_ASCII));
    }

    /**
     * The console's scripts, styles and images, and the plotting library from its WebJar. Browsers cache them but check for changes each
     * time, so that a new version of the server takes effect on the next page load.
     */
    @Configuration(proxyBeanMethods = false)
    static class ConsoleAssets implements WebMvcConfigurer {
        /** Must match the version in pom.xml; ConsolePageTest checks it. */
        private static final String UPLOT = "classpath:/META-INF/resources/webjars/uplot/1.6.30/dist/";

        @Override
        public void addResourceHandlers(ResourceHandlerRegistry registry) {
            serve(registry, "/assets/uplot/**", UPLOT);
            serve(registry, "/assets/**", "classpath:/console/assets/");
        }

        /** Changes are found by content, because builds are reproducible and give all files the same time. */
        private static void serve(ResourceHandlerRegistry registry, String path, String location) {
            registry.addResourceHandler(path)
                    .addResourceLocations(location)
                    .setCacheControl(CacheControl.noCache())
                    .setUseLastModified(false)
                    .setEtagGenerator(ConsoleAssets::digest);
        }

        private static String digest(Resource asset) {
            try {
                return DigestUtils.md5DigestAsHex(asset.getContentAsByteArray());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
