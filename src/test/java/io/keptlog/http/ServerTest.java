// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.Keptlog;
import io.keptlog.config.FileStoreConfiguration;
import io.keptlog.system.harness.Client;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.webmvc.test.autoconfigure.AutoConfigureMockMvc;
import org.springframework.boot.webmvc.test.autoconfigure.MockMvcPrint;
import org.springframework.context.annotation.Import;

/**
 * A test against the whole server, with its store in a directory of its own. All of these tests share one server, so each uses names of its own.
 * An injected {@link Client} is the first user, without a network; the server also listens on a port. Retention runs only when a test calls it.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@SpringBootTest(
        classes = {Keptlog.class, FileStoreConfiguration.class},
        webEnvironment = SpringBootTest.WebEnvironment.RANDOM_PORT,
        properties = {
            "keptlog.root-username=" + Client.USERNAME,
            "keptlog.root-password=" + Client.PASSWORD,
            "keptlog.data-dir=target/test-data/server-test-${random.uuid}",
            "keptlog.retention-interval=1d",
            "keptlog.write-timeout=30s",
            "keptlog.live.heartbeat=200ms",
            "keptlog.live.stall-timeout=2s",
            "keptlog.live.max-readers-per-user=" + ServerTest.LIVE_READERS_PER_USER,
            "keptlog.allowed-origins=https://console.example.org",
            "keptlog.trusted-proxies=" + ServerTest.TRUSTED_PROXY,
            "spring.main.cloud-platform=kubernetes",
            "keptlog.max-bytes-in-flight=24MB",
            "server.tomcat.max-connections=" + 4 * ServerTest.REQUESTS_PER_USER
        })
@AutoConfigureMockMvc(print = MockMvcPrint.NONE)
@Import(ServerTestConfiguration.class)
public @interface ServerTest {
    int LIVE_READERS_PER_USER = 40;
    /** A quarter of the connections. */
    int REQUESTS_PER_USER = 40;

    String TRUSTED_PROXY = "127.0.0.2";
}
