// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.HostPort;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.bookkeeper.discover.BookieServiceInfo;
import org.apache.bookkeeper.discover.BookieServiceInfo.Endpoint;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Only works out addresses; it connects to none. */
class BookieAdminClientTest {
    @ParameterizedTest
    @CsvSource({
        "192.0.2.1, 0.0.0.0, 192.0.2.1:8080",
        "192.0.2.1, 192.0.2.2, 192.0.2.2:8080",
        "2001:db8::1, 0.0.0.0, [2001:db8:0:0:0:0:0:1]:8080",
        "2001:db8::1, ::, [2001:db8:0:0:0:0:0:1]:8080",
        "[2001:db8::1], [::], [2001:db8:0:0:0:0:0:1]:8080",
        "127.0.0.1, 127.0.0.1, 127.0.0.1:8080",
        "198.51.100.77, 127.0.0.1, "
    })
    void theAdminServerIsOnTheBookiesOwnMachine(String rpcHost, String adminHost, @Nullable String expected)
            throws IOException {
        var bookie = new BookieServiceInfo(
                Map.of(),
                List.of(
                        new Endpoint("bookie", 3181, rpcHost, "bookie-rpc", List.of(), List.of()),
                        new Endpoint("httpserver", 8080, adminHost, "http", List.of(), List.of())));
        assertThat(BookieAdminClient.address(bookie).map(HostPort::toString)).isEqualTo(Optional.ofNullable(expected));
    }
}
