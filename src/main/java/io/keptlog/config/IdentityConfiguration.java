// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import com.google.common.base.Strings;
import io.keptlog.access.OutsideLogins;
import io.keptlog.access.TemporaryKeys;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Proxies;
import io.keptlog.keys.KeyFetcher;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.Stage;
import io.keptlog.service.identity.IdentityService;
import io.keptlog.service.identity.Issuer;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.Catalog;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.TreeMap;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** Logins with the tokens of outside issuers. */
@Configuration(proxyBeanMethods = false)
@Import({OutsideLogins.class, TemporaryKeys.class})
class IdentityConfiguration {
    @Bean
    IdentityService identityService(
            KeptlogProperties properties, ObjectProvider<SslBundles> bundles, Catalog catalog, InstantSource clock) {
        var issuers = new ArrayList<Issuer>();
        new TreeMap<>(properties.issuers()).forEach((name, given) -> {
            String client = Strings.emptyToNull(given.consoleClientId());
            String bundle = Strings.emptyToNull(given.sslBundle());
            issuers.add(new Issuer(
                    name,
                    given.url(),
                    given.audience(),
                    given.maxSession(),
                    client == null ? null : new Issuer.ConsoleClient(client, given.consoleScope()),
                    new KeyFetcher(
                            given,
                            new Proxies(System.getenv()),
                            bundle == null ? null : tls(name, bundle, bundles.getObject()))));
        });
        return new IdentityService(issuers, catalog, clock);
    }

    @Bean
    BackgroundWork issuerKeys(IdentityService identities) {
        return new BackgroundWork("issuer-keys", Stage.PERIODIC, identities::start, identities::close);
    }

    private static Supplier<SSLContext> tls(String issuer, String bundle, SslBundles bundles) {
        if (!bundles.getBundleNames().contains(bundle)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_CONFIGURATION,
                    "keptlog.issuers." + issuer + ".ssl-bundle is " + bundle
                            + ", but spring.ssl.bundle has no such bundle.");
        }
        return () -> bundles.getBundle(bundle).createSslContext();
    }
}
