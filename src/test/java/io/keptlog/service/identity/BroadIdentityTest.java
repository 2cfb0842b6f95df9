// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.identity;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.catalog.Identity;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A claim that describes a job of a CI service does not say whose job it is. */
class BroadIdentityTest {
    @ParameterizedTest
    @CsvSource({
        "ref,main",
        "ref_path,refs/heads/main",
        "base_ref,main",
        "head_ref,release",
        "environment_protected,true",
        "environment_action,start",
        "deployment_tier,production",
        "pipeline_source,push",
        "runner_environment,self-hosted"
    })
    void anybodyCanGetItFromTheirOwnRepository(String claim, String value) {
        var claims = new TreeMap<>(Map.of("aud", "keptlog", claim, value));
        assertThat(IdentityService.isBroad(new Identity("ci", claims))).isTrue();

        claims.put("project_path", "shop/web");
        assertThat(IdentityService.isBroad(new Identity("ci", claims))).isFalse();
    }
}
