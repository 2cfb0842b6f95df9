// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import jakarta.servlet.http.HttpServletRequest;
import java.io.IOException;
import org.springdoc.core.properties.SwaggerUiConfigProperties;
import org.springdoc.core.properties.SwaggerUiOAuthProperties;
import org.springdoc.core.providers.ObjectMapperProvider;
import org.springdoc.webmvc.ui.SwaggerIndexPageTransformer;
import org.springdoc.webmvc.ui.SwaggerWelcomeCommon;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.core.io.Resource;
import org.springframework.stereotype.Component;
import org.springframework.web.servlet.resource.ResourceTransformerChain;
import org.springframework.web.servlet.resource.TransformedResource;

/**
 * Adds two plugins to Swagger UI.
 *
 * <p>The first keeps the lines of an ndjson example. Swagger UI would send them as one quoted string, as it does for
 * every type with "json" in its name.
 *
 * <p>The second lets the filter match an operation's path, summary and id besides its tag. From 150 tags and operations
 * on, Swagger UI draws only those in view, so the browser's own search cannot find the others.
 */
@Component
@ConditionalOnProperty(
        name = {"springdoc.swagger-ui.enabled", "springdoc.api-docs.enabled"},
        matchIfMissing = true)
class SwaggerUiInitializer extends SwaggerIndexPageTransformer {
    private static final String LAST_PLUGIN = "SwaggerUIBundle.plugins.DownloadUrl";
    private static final String PLUGINS = """
            () => ({afterLoad() {
              const sample = this.fn.getSampleSchema;
              this.fn.getSampleSchema = (schema, type, config, example) =>
                /ndjson/.test(type) && typeof example === 'string' ? example : sample(schema, type, config, example);
            }}),
            () => ({fn: {opsFilter: (tags, phrase) => tags
              .map((group, tag) => group.update('operations', (all) => all.filter((one) =>
                [tag, one.get('path'), one.getIn(['operation', 'summary']), one.getIn(['operation', 'operationId'])]
                  .some((text) => text?.toLowerCase().includes(phrase.trim().toLowerCase())))))
              .filter((group) => group.get('operations').size > 0)}})""";

    SwaggerUiInitializer(
            SwaggerUiConfigProperties ui,
            SwaggerUiOAuthProperties oauth,
            SwaggerWelcomeCommon welcome,
            ObjectMapperProvider mappers) {
        super(ui, oauth, welcome, mappers);
    }

    @Override
    public Resource transform(HttpServletRequest request, Resource resource, ResourceTransformerChain chain)
            throws IOException {
        Resource configured = super.transform(request, resource, chain);
        if (!"swagger-initializer.js".equals(resource.getFilename())) {
            return configured;
        }
        String script = configured.getContentAsString(UTF_8).replace(LAST_PLUGIN, LAST_PLUGIN + ",\n" + PLUGINS);
        return new TransformedResource(resource, script.getBytes(UTF_8));
    }
}
