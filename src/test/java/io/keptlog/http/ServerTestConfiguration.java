// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.service.users.UserService.PasswordHashing;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.net.URI;
import java.net.http.HttpHeaders;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.http.HttpMethod;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;

/** What tests add to the server that they share. */
@TestConfiguration(proxyBeanMethods = false)
@Import(EchoController.class)
public class ServerTestConfiguration {
    /** Costs nothing, so that tests are quick. */
    @Bean
    @Primary
    PasswordHashing quickHashing() {
        return new PasswordHashing() {
            @Override
            public String hash(String password) {
                return "hash of " + password;
            }

            @Override
            public boolean matches(String password, String hash) {
                return hash.equals(hash(password));
            }
        };
    }

    @Bean
    Client root(MockMvc mvc) {
        return new Client(transport(mvc, "127.0.0.1"), Client.basic(Client.USERNAME, Client.PASSWORD));
    }

    /** Calls the server in this JVM, as if from this address. */
    public static Client.Transport transport(MockMvc mvc, String address) {
        return (method, path, body, headers) -> {
            var request = MockMvcRequestBuilders.request(HttpMethod.valueOf(method), URI.create(path))
                    .remoteAddress(address)
                    .content(body);
            for (int i = 0; i < headers.size(); i += 2) {
                request.header(headers.get(i), headers.get(i + 1));
            }
            try {
                MockHttpServletResponse response =
                        mvc.perform(request).andReturn().getResponse();
                var fields = response.getHeaderNames().stream()
                        .collect(Collectors.toMap(Function.identity(), response::getHeaders));
                return new Reply(
                        response.getStatus(),
                        HttpHeaders.of(fields, (name, value) -> true),
                        response.getContentAsByteArray());
            } catch (Exception e) {
                throw new AssertionError(method + " " + path, e);
            }
        };
    }
}
