// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.access.Authenticator;
import io.keptlog.access.PasswordCheck;
import io.keptlog.access.Pbkdf2Passwords;
import io.keptlog.access.RootUser;
import io.keptlog.access.Sessions;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.StartRetry;
import io.keptlog.service.users.TokenService;
import io.keptlog.service.users.UserService;
import io.keptlog.service.users.UserService.PasswordHashing;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.ServerAddress;
import io.keptlog.storage.Catalog;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;

/** Users, their passwords, and their tokens. */
@Configuration(proxyBeanMethods = false)
@Import({Pbkdf2Passwords.class, TokenService.class, Sessions.class, PasswordCheck.class, Authenticator.class})
class UsersConfiguration {
    @Bean
    UserService userService(
            Catalog catalog, PasswordHashing hashing, InstantSource clock, KeptlogProperties properties) {
        return new UserService(catalog, hashing, clock, properties.maxPermissionsPerLevel());
    }

    /** Creates the first user of a new store before the web server accepts requests. */
    @Bean
    SmartInitializingSingleton rootUser(UserService users, KeptlogProperties properties, Environment environment) {
        String uri = (ServerAddress.isEncrypted(environment) ? "https" : "http") + "://127.0.0.1:"
                + environment.getProperty("server.port", "3000");
        RootUser.Credentials given = rootCredentials(properties, environment);
        return () -> StartRetry.run(() -> RootUser.ensure(users, given, properties.dataDir(), uri));
    }

    @Bean
    SmartInitializingSingleton upgradedReaders(UserService users) {
        return users::logUpgradedReaders;
    }

    private static RootUser.@Nullable Credentials rootCredentials(
            KeptlogProperties properties, Environment environment) {
        if (properties.rootUsername() != null && properties.rootPassword() != null) {
            return new RootUser.Credentials(properties.rootUsername(), properties.rootPassword());
        }
        String username = variable(environment, "IGGY_ROOT_USERNAME");
        String password = variable(environment, "IGGY_ROOT_PASSWORD");
        if ((username == null) != (password == null)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_CONFIGURATION,
                    "Only one of IGGY_ROOT_USERNAME and IGGY_ROOT_PASSWORD is set. Set both or neither.");
        }
        return username == null || password == null ? null : new RootUser.Credentials(username, password);
    }

    /** Leaves a {@code ${…}} that names nothing as it is, as Spring does for other settings. */
    private static @Nullable String variable(Environment environment, String name) {
        return environment.containsProperty(name) ? environment.resolvePlaceholders("${" + name + "}") : null;
    }
}
