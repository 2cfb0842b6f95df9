// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.keptlog.cluster.peer.proto.ClaimsRequest;
import io.keptlog.domain.claims.ClaimCall;
import org.junit.jupiter.api.Test;

/** Brokers of different releases must understand each other's claims. */
class ClaimCodecTest {
    private static ClaimCall<?> claim(String more) {
        String json = "{\"userId\":7,\"maxMessages\":1,\"maxBytes\":9,\"leaseMillis\":1000" + more + "}";
        return ClaimCodec.call(ClaimsRequest.newBuilder()
                .setCall("Claim")
                .setJson(ByteString.copyFromUtf8(json))
                .build());
    }

    @Test
    void aClaimNeedsNoPrefetchAndAnUnknownMemberIsIgnored() {
        assertThat(claim("")).isEqualTo(new ClaimCall.Claim(7, 1, 9, 1_000, null));
        assertThat(claim(",\"prefetch\":5,\"later\":true")).isEqualTo(new ClaimCall.Claim(7, 1, 9, 1_000, 5));
    }
}
