// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.users;

import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.google.common.collect.Maps;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.extras.Extras;
import io.keptlog.service.identity.IdentityService.Wanted;
import io.swagger.v3.oas.annotations.media.Schema;
import jakarta.validation.constraints.NotNull;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

@Schema(description = "A token of this issuer that has all of these claims may act as the user.")
public record IdentityBody(
        @NotNull @Schema(description = "A name from the setting keptlog.issuers.", example = "company")
        String issuer,

        @NotNull
        @Schema(
                description = "1 to 10 claims, which must match exactly. A list matches if it has the value.",
                example = "{\"groups\": \"shop-operators\"}")
        Map<String, @NotNull OptionText> claims,

        @Nullable
        @Schema(
                description =
                        "Must be true for a new identity whose claims anybody at a shared issuer can get, such as aud alone.",
                example = "false")
        Boolean allowAnybody,

        @Schema(hidden = true) @JsonAnySetter @Nullable Map<String, @Nullable Object> others) {

    static List<Wanted> parse(List<IdentityBody> bodies) {
        return bodies.stream().map(IdentityBody::parse).toList();
    }

    private Wanted parse() {
        // Ignoring a misplaced claim would let more people in.
        Extras.refuseMembers(
                others == null ? List.of() : others.keySet(), List.of("issuer", "claims", "allow_anybody"), List.of());
        return new Wanted(
                new Identity(issuer, new TreeMap<>(Maps.transformValues(claims, OptionText::text))),
                Boolean.TRUE.equals(allowAnybody));
    }

    /** For the audit log, which also sees bodies that are refused later. */
    @Override
    public String toString() {
        return issuer + " "
                + (claims == null
                        ? Map.of()
                        : Maps.transformValues(claims, value -> value == null ? "" : value.text()));
    }
}
