// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.identity;

import static io.keptlog.system.harness.TestTokens.sign;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import com.nimbusds.jose.JOSEObjectType;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.JWK;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.KeyUse;
import com.nimbusds.jose.jwk.OctetSequenceKey;
import com.nimbusds.jose.jwk.RSAKey;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jose.jwk.gen.RSAKeyGenerator;
import com.nimbusds.jose.util.Base64URL;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.PlainJWT;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Finding;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.users.UserService;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.StoreNode;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.TestTokens;
import java.io.IOException;
import java.net.URL;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class IdentityServiceTest {
    private static final String URL = "https://login.example.com/shop";
    private static final Duration SESSION = Duration.ofHours(1);
    private static final RSAKey SECOND = TestTokens.newKey("second");

    @AutoClose
    private final StoreNode node = StoreNode.simulated();

    private final UserService users = new UserService(node.catalog, ServiceFixture.NO_HASHING, InstantSource.system());
    private final AtomicInteger fetches = new AtomicInteger();
    private final Issuer issuer = new Issuer("company", URL, TestTokens.AUDIENCE, SESSION, null, this::fetch);
    private volatile Instant now = Instant.parse("2026-11-30T10:00:00Z");
    private volatile @Nullable String published = TestTokens.jwks(TestTokens.KEY);

    /** Never started: a test fetches by calling it. */
    private final KeyCache otherBroker = new KeyCache(issuer, node.catalog, () -> now);

    @AutoClose
    private final IdentityService service = new IdentityService(List.of(issuer), node.catalog, () -> now);

    private String fetch() throws IOException {
        fetches.incrementAndGet();
        return Optional.ofNullable(published).orElseThrow(() -> new IOException("It is away."));
    }

    @BeforeEach
    void ann() {
        users.createRoot("root", "a word");
        user("ann", Map.of("sub", "ann"));
        otherBroker.refresh();
    }

    private static Identity identity(Map<String, String> claims) {
        return new Identity("company", new TreeMap<>(claims));
    }

    private void user(String name, Map<String, String> claims) {
        users.create(
                name,
                null,
                true,
                null,
                service.checked(null, List.of(new IdentityService.Wanted(identity(claims), true))));
    }

    private JWTClaimsSet.Builder claims() {
        return TestTokens.claims(URL, "ann", now);
    }

    private static JWSHeader.Builder rs256() {
        return new JWSHeader.Builder(JWSAlgorithm.RS256);
    }

    private List<String> usersOf(String token) {
        return service.explain(token).users();
    }

    private void refused(String token, String reason) {
        assertThatThrownBy(() -> service.verify(token))
                .isInstanceOf(TokenRefused.class)
                .hasMessageContaining(reason)
                .hasMessageNotContaining(token);
    }

    @Test
    void theIssuerAndTheAudienceMustBeExact() {
        assertThat(usersOf(sign(claims().audience(List.of("account", "keptlog")))))
                .containsExactly("ann");
        for (String other : List.of(URL + "/", URL + "s", URL.replace("shop", "Shop"), URL.replace("https", "http"))) {
            refused(sign(claims().issuer(other)), "issuer is " + other);
        }
        for (String other : Arrays.asList("account", "Keptlog", "keptlog account", null)) {
            refused(sign(claims().audience(other)), "must include keptlog");
        }
    }

    @Test
    void aTokenCountsOnlyDuringItsTimeEvenIfItIsCached() {
        String token = sign(claims().claim("nbf", now.getEpochSecond() + 61));
        refused(token, "not valid before");
        now = now.plusSeconds(1);
        assertThat(usersOf(token)).containsExactly("ann");
        now = now.plusSeconds(3_599);
        refused(token, "expired");
        refused(sign(claims().claim("exp", null)), "'exp'");
    }

    @Test
    void onlyTheIssuersKeysAndAsymmetricAlgorithmsCount() throws Exception {
        service.start();
        RSAKey sameId = new RSAKey.Builder(SECOND).keyID("first").build();
        refused(sign(claims(), sameId, rs256()), "No key");
        refused(sign(claims(), SECOND, rs256().jwk(SECOND.toPublicJWK())), "No key");
        refused(
                sign(claims().subject("bob"))
                        .replaceFirst(
                                "\\..*\\.", "." + claims().build().toPayload().toBase64URL() + "."),
                "No key");
        refused(new PlainJWT(claims().build()).serialize(), "algorithm is none");
        var publicAsSecret = new OctetSequenceKey.Builder(
                        TestTokens.KEY.toPublicKey().getEncoded())
                .keyID("first")
                .build();
        refused(sign(claims(), publicAsSecret, new JWSHeader.Builder(JWSAlgorithm.HS256)), "algorithm is HS256");
        refused(sign(claims(), TestTokens.KEY, rs256().type(new JOSEObjectType("logout+jwt"))), "type is");
        refused(
                sign(
                        claims(),
                        TestTokens.KEY,
                        rs256().criticalParams(Set.of("x")).customParam("x", 1)),
                "No key");
    }

    @Test
    void whatIsNoTokenIsRefused() {
        for (String text : List.of(
                "x.y",
                "...",
                "bnVsbA.bnVsbA.AA",
                "e30.e30.e30.e30.e30",
                sign(claims()) + "!",
                sign(claims().claim("iss", 7)),
                sign(claims().claim("aud", Map.of())),
                Base64URL.encode("{\"a\":".repeat(1_000)) + ".e30.AA")) {
            refused(text, "token");
        }
        refused(sign(claims().claim("padding", "x".repeat(TokenVerifier.TOKEN_MAX_CHARS))), "more than");
        refused(sign(claims().subject(null)), "'sub'");
    }

    @Test
    void everyClaimMustMatchExactly() {
        user("operators", Map.of("groups", "ops", "verified", "true"));
        user("nested", Map.of("/realm/roles", "admin"));
        for (String nearly : List.of("Ann", "ann ", "anna", "an", "*")) {
            assertThat(usersOf(sign(claims().subject(nearly)))).isEmpty();
        }
        for (Object nearly :
                List.of("ops dev", List.of("/ops", "ops2"), List.of(List.of("ops")), Map.of("ops", "ops"))) {
            assertThat(usersOf(sign(claims().claim("groups", nearly).claim("verified", true))))
                    .containsExactly("ann");
        }
        assertThat(usersOf(sign(claims().claim("groups", "ops").claim("/realm/roles", "admin"))))
                .containsExactly("ann");
        assertThat(usersOf(sign(claims().claim("groups", List.of("dev", "ops"))
                        .claim("verified", true)
                        .claim("realm", Map.of("roles", List.of("admin"))))))
                .containsExactly("ann", "operators", "nested");
    }

    @Test
    void aSingleScopeAndAnySpellingOfTrueMatchIfNothingMatchesExactly() {
        user("writer", Map.of("scope", "orders.write"));
        user("whole", Map.of("scope", "orders.write orders.read"));
        user("entra", Map.of("scp", "write"));
        user("verified", Map.of("verified", "True"));
        Supplier<JWTClaimsSet.Builder> stranger = () -> claims().subject("stranger");

        assertThat(usersOf(sign(stranger.get().claim("scope", "openid orders.write"))))
                .containsExactly("writer");
        assertThat(usersOf(sign(stranger.get().claim("scp", "read write")))).containsExactly("entra");
        assertThat(usersOf(sign(stranger.get().claim("verified", true)))).containsExactly("verified");
        assertThat(usersOf(sign(stranger.get().claim("verified", false).claim("scope", "orders"))))
                .isEmpty();
        assertThat(usersOf(sign(stranger.get().claim("scope", "orders.write orders.read"))))
                .containsExactly("whole");
        assertThat(usersOf(sign(claims().claim("scope", "openid orders.write"))))
                .containsExactly("ann");
    }

    @Test
    void aFurtherAudienceCountsOnlyIfItsOwnKeysHaveSigned() {
        var partner = new Issuer("partner", URL, "for-partners", SESSION, null, this::fetch);
        var partnersKeys = new KeyCache(partner, node.catalog, () -> now);
        partnersKeys.refresh();
        var everybody = new Identity("partner", new TreeMap<>(Map.of("groups", "partners")));
        users.create("partners", null, true, null, List.of(everybody));
        JWTClaimsSet.Builder both =
                claims().audience(List.of("for-partners", "keptlog")).claim("groups", "partners");
        String ofAnn = sign(both);
        String ofBob = sign(both.subject("bob"));

        try (var two = new IdentityService(List.of(issuer, partner), node.catalog, () -> now)) {
            assertThat(two.explain(ofAnn).users()).containsExactly("ann");
            assertThat(two.explain(ofBob).users()).containsExactly("partners");

            published = TestTokens.jwks(SECOND);
            partnersKeys.refresh();
            assertThat(two.explain(ofBob).users()).isEmpty();
        }
    }

    @Test
    void aPersonCanBeInTwoHundredGroups() {
        List<String> groups =
                Stream.generate(() -> UUID.randomUUID().toString()).limit(200).toList();

        assertThat(usersOf(sign(claims().claim("groups", groups).claim("other", "x".repeat(1_200)))))
                .containsExactly("ann");
    }

    @Test
    void aLogoutTokenIsRefusedEvenWithoutItsType() {
        refused(
                sign(claims().claim("events", Map.of("http://schemas.openid.net/event/backchannel-logout", Map.of()))),
                "logout");
        assertThat(usersOf(sign(claims().claim("events", Map.of("fair", "guest")))))
                .containsExactly("ann");
    }

    @Test
    void anUnknownKindOfKeyAndATokensThumbprintAreIgnored() {
        published = TestTokens.jwks(SECOND)
                .replace("[{", "[{\"kty\": \"EC\", \"crv\": \"BP-256\", \"x\": \"AA\", \"y\": \"AA\"}, {");
        otherBroker.refresh();

        assertThat(otherBroker.failure()).isEmpty();
        assertThat(usersOf(sign(claims(), SECOND, rs256().x509CertSHA256Thumbprint(Base64URL.encode(new byte[32])))))
                .containsExactly("ann");
    }

    @Test
    void anIdentityBelongsToOneIssuerAndEndsWithIt() {
        var partner = new Issuer("partner", URL, "for-partners", SESSION, null, this::fetch);
        new KeyCache(partner, node.catalog, () -> now).refresh();
        long ofAnn = identity(Map.of("sub", "ann")).fingerprint();
        try (var other = new IdentityService(List.of(partner), node.catalog, () -> now)) {
            assertThat(other.explain(sign(claims().audience("for-partners"))).reason())
                    .contains("no user has");
            assertThat(other.find(1, ofAnn)).isNull();
        }
        assertThat(service.find(1, ofAnn)).isNotNull();
    }

    @Test
    void aNewKeyIsFetchedOnDemandButUnknownKeysShareOneFetch() {
        String old = sign(claims());
        String next = sign(claims(), SECOND, rs256());
        service.start();
        for (int i = 0; i < 50; i++) {
            refused(next, "No key");
        }
        assertThat(fetches)
                .as("the other broker's, the start's and one on demand")
                .hasValueLessThanOrEqualTo(3);
        assertThat(usersOf(old)).containsExactly("ann");

        published = TestTokens.jwks(SECOND);
        now = now.plus(KeyCache.ON_DEMAND_EVERY);

        Await.until(
                "the new key counts",
                Duration.ofSeconds(30),
                () -> !usersOf(next).isEmpty());
        refused(old, "No key");
    }

    @Test
    void storedKeysOutlastAnIssuerThatIsAwayWhichBecomesAFinding() {
        published = null;
        otherBroker.refresh();
        assertThat(otherBroker.finding()).isEmpty();
        now = now.plus(Duration.ofDays(400));
        otherBroker.refresh();

        assertThat(usersOf(sign(claims()))).containsExactly("ann");
        assertThat(otherBroker.finding().orElseThrow().text()).contains("2026-11-30", "stay in use", "It is away.");

        var moved = new KeyCache(
                new Issuer("company", URL + "2", "a", SESSION, null, this::fetch), node.catalog, () -> now);
        moved.refresh();
        assertThat(moved.finding().orElseThrow().severity()).isEqualTo(Finding.Severity.CRITICAL);

        published = TestTokens.jwks(SECOND);
        otherBroker.refresh();
        assertThat(otherBroker.finding()).isEmpty();
        assertThat(usersOf(sign(claims(), SECOND, rs256()))).containsExactly("ann");
    }

    @Test
    void aBrokenOrHugeKeySetReplacesNothingAndTheSameOneIsNotStoredAgain() {
        CatalogState before = node.catalog.state();
        otherBroker.refresh();
        for (String broken : List.of(
                "<html>",
                "null",
                "{}",
                TestTokens.jwks(Collections.nCopies(100, SECOND).toArray(JWK[]::new)))) {
            published = broken;
            otherBroker.refresh();
            assertThat(otherBroker.failure()).isPresent();
        }
        assertThat(node.catalog.state()).isSameAs(before);
    }

    @Test
    void onlyStrongPublicKeysForSignaturesAreKept() throws Exception {
        JWK curve = new ECKeyGenerator(Curve.P_256).keyID("curve").generate();
        published = new JWKSet(List.of(
                        new RSAKey.Builder(SECOND).keyUse(KeyUse.ENCRYPTION).build(),
                        new RSAKeyGenerator(1024, true).generate(),
                        new OctetSequenceKey.Builder(new byte[32]).build(),
                        curve))
                .toString(false);
        otherBroker.refresh();

        assertThat(node.catalog.state().issuerKeys().get("company").jwks()).isEqualTo(TestTokens.jwks(curve));
        assertThat(usersOf(sign(claims(), curve, new JWSHeader.Builder(JWSAlgorithm.ES256))))
                .containsExactly("ann");
    }

    @Test
    void keysThatTheCatalogRefusesStillReplaceTheStoredOnes() {
        Catalog full = mock();
        when(full.state()).thenReturn(node.catalog.state());
        when(full.change(any())).thenThrow(new KeptlogException(ErrorCode.NO_SPACE, "Full."));
        var cache = new KeyCache(issuer, full, () -> now);
        published = TestTokens.jwks(SECOND);

        assertThatThrownBy(cache::refresh).hasMessageContaining("Full.");
        assertThat(cache.current().json()).isEqualTo(published);
    }
}
