// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogLease;
import jakarta.servlet.http.HttpServletRequest;
import java.time.Duration;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Says how current the catalog must be for a request that no {@link Router} knows. The request's raw path decides,
 * because the firewall later refuses a path that can be read in two ways.
 */
enum CatalogUse {
    /** Probes and static files do not use the catalog. */
    NONE,
    /** An operator needs these in an outage, so an old catalog will do if no current one can be had quickly. */
    IN_OUTAGE,
    READ,
    CHANGE;

    private static final Duration OPERATORS_PATIENCE = Duration.ofSeconds(1);
    private static final Set<String> READING = Set.of("GET", "HEAD");
    private static final Pattern FOR_OPERATORS =
            Pattern.compile("/(actuator|cluster|bookies|stats)(/.*)?|/(metrics|attention|durability|archive|users/me)");
    private static final Set<String> POSTED_BY_OPERATORS =
            Set.of("/users/login", "/personal-access-tokens/login", "/snapshot");
    private static final Pattern BESIDE_CATALOG = Pattern.compile(
            "/streams/[^/]+/topics/[^/]+/(consumer-offsets(/[^/]+)?|partitions/[^/]+/flush|read-links)");

    static CatalogUse of(HttpServletRequest request) {
        String path = request.getRequestURI();
        if (request.getMethod().equals("OPTIONS")) {
            return NONE;
        }
        if (READING.contains(request.getMethod())) {
            if (SecurityConfiguration.PathAccess.isPublic(request)) {
                return NONE;
            }
            return FOR_OPERATORS.matcher(path).matches() ? IN_OUTAGE : READ;
        }
        if (POSTED_BY_OPERATORS.contains(path)) {
            return IN_OUTAGE;
        }
        return path.equals(ApiPaths.EXPLAIN_TOKEN)
                        || BESIDE_CATALOG.matcher(path).matches()
                ? READ
                : CHANGE;
    }

    /**
     * Waits until the catalog is current enough for the request.
     *
     * @return the catalog's revision, or {@link CatalogLease#NO_REVISION} if the request goes on without a current catalog
     * @throws KeptlogException QUORUM_UNAVAILABLE
     */
    long require(CatalogLease lease, HttpServletRequest request) {
        if (this == READ || this == CHANGE) {
            return lease.require();
        }
        // An operator's request waits in vain only once.
        if (this == IN_OUTAGE && !ErrorWriter.isInOutage(request)) {
            try {
                return lease.require(OPERATORS_PATIENCE);
            } catch (KeptlogException e) {
                ErrorWriter.replaceDenialsBy(e, request);
            }
        }
        return CatalogLease.NO_REVISION;
    }
}
