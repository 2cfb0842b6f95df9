// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.users;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.identity.IdentityService;
import io.keptlog.service.identity.VerifiedToken;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.security.SecurityRequirements;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** Lists the outside issuers for the console, and explains their tokens to administrators. */
@Tag(name = "Login")
@RestController
class IdentityController {
    private final IdentityService identities;
    private final AccessControl access;
    private final boolean isForDevelopment;

    IdentityController(IdentityService identities, AccessControl access, Optional<DevelopmentMode> development) {
        this.isForDevelopment = development.isPresent();
        this.identities = identities;
        this.access = access;
    }

    @Operation(
            summary = "List the issuers at which people can sign in",
            description =
                    "Has the issuers with a console-client-id, for the console's login page and for keptlog login.")
    @SecurityRequirements
    @GetMapping(ApiPaths.SIGN_IN)
    List<SignInIssuer> listSignInIssuers(HttpServletResponse response) {
        if (isForDevelopment) {
            ReplyHeader.DEVELOPMENT.set(response, "true");
        }
        return identities.issuers().stream()
                .flatMap(issuer -> Stream.ofNullable(issuer.console())
                        .map(client -> new SignInIssuer(
                                issuer.name(),
                                issuer.url(),
                                issuer.audience(),
                                client.id(),
                                client.scope(),
                                issuer.keys().tokenEndpoint())))
                .toList();
    }

    @Operation(
            summary = "Explain why the token of an outside issuer is accepted or refused",
            description = "Needs read_users. Changes nothing.")
    @CatalogUse.Declared(CatalogUse.READ)
    @PostMapping("/identities/explain")
    TokenExplanation explainToken(@Valid @RequestBody LoginController.TokenRequest request) {
        access.readUsers();
        IdentityService.Explanation found = identities.explain(request.token().strip());
        VerifiedToken token = found.token();
        var claims = new TreeMap<String, List<String>>();
        if (token != null) {
            token.claims()
                    .forEach((name, values) ->
                            claims.put(name, values.stream().sorted().toList()));
        }
        return new TokenExplanation(!found.users().isEmpty(), found.reason(), found.users(), claims);
    }

    record SignInIssuer(
            String name,
            String url,
            String audience,
            String clientId,
            String scope,

            @Schema(
                    description =
                            "The console may call this address. It is null until the server has read the issuer's discovery.")
            @Nullable
            String tokenEndpoint) {}

    record TokenExplanation(
            boolean accepted,
            String reason,

            @Schema(description = "The users whom the token can act as.")
            List<String> users,

            @Schema(description = "The values that an identity can match, if the token is valid.")
            Map<String, List<String>> claims) {}
}
