// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.google.common.base.Ascii;
import com.google.common.net.InetAddresses;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import jakarta.servlet.http.HttpServletRequest;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.http.HttpHeaders;

/** Keeps foreign web pages away from a server that needs no login. It matches only the requests that it refuses. Thread-safe. */
final class DevelopmentGuard implements Router {
    private static final Logger LOG = LoggerFactory.getLogger(DevelopmentGuard.class);

    /** The names under which a container reaches its host, with Docker, Podman and Testcontainers. */
    private static final Set<String> CONTAINER_HOSTS =
            Set.of("host.docker.internal", "host.containers.internal", "host.testcontainers.internal");

    private static final int LOGGED_MAX = 100;
    private static final int HOST_MAX_CHARS = 255;

    private final DevelopmentMode mode;
    private final List<Router> secretUrls;
    private final List<Router> signedRequests;

    /** The reasons that were logged in the last minute. Clients retry, and would otherwise fill the log. */
    private final Cache<String, Boolean> logged = Caffeine.newBuilder()
            .expireAfterWrite(Duration.ofMinutes(1))
            .maximumSize(LOGGED_MAX)
            .build();

    /** @param routers all other routers of the server */
    DevelopmentGuard(DevelopmentMode mode, List<Router> routers) {
        this.mode = mode;
        this.secretUrls =
                routers.stream().filter(SecretUrlRouter.class::isInstance).toList();
        this.signedRequests =
                routers.stream().filter(SignedRequestRouter.class::isInstance).toList();
    }

    @Override
    public @Nullable Match match(HttpServletRequest request) {
        KeptlogException refusal = refusalOf(request);
        if (refusal == null) {
            return null;
        }
        if (logged.asMap().putIfAbsent(refusal.reason(), true) == null) {
            LOG.warn("A request was refused. {}", refusal.reason());
        }
        // A router that recognizes an AWS request also arranges that its errors are written in AWS's form.
        signedRequests.forEach(router -> router.match(request));
        return new Match("(refused)", (same, response, admission) -> ErrorWriter.refuse(same, response, refusal));
    }

    private @Nullable KeptlogException refusalOf(HttpServletRequest request) {
        // A page can point its own name at this machine (DNS rebinding), and is then of the same origin.
        String host = DevelopmentMode.canonicalHost(request.getServerName());
        if (!isAlwaysServed(host) && !mode.hosts().contains(host)) {
            boolean isForContainers = CONTAINER_HOSTS.contains(host);
            // Outside a container, a hostile network can answer for such a name, and so give a browser its own page
            // under it.
            if (!isForContainers || mayBeBrowser(request)) {
                return new KeptlogException(
                        ErrorCode.UNAUTHORIZED,
                        "This server for development is not served " + (isForContainers ? "to browsers " : "")
                                + "under this name. Start it with --allow-host "
                                + Ascii.truncate(host, HOST_MAX_CHARS, "...") + ".",
                        "host");
            }
        }
        // Any page may call a secret URL, because only somebody who has the URL can.
        boolean isPage = request.getMethod().equals("GET")
                && SecurityConfiguration.PathAccess.isPublic(request)
                && request.getQueryString() == null;
        if (!isPage && mayBeForeign(request) && secretUrls.stream().allMatch(router -> router.match(request) == null)) {
            return new KeptlogException(
                    ErrorCode.UNAUTHORIZED,
                    "Web pages from other origins cannot use a server for development.",
                    "origin");
        }
        return null;
    }

    private static boolean isAlwaysServed(String host) {
        return host.equals("localhost") || host.endsWith(".localhost") || InetAddresses.isUriInetAddress(host);
    }

    /**
     * Returns whether a browser may have sent this request. A web page can replace the User-Agent, but cannot remove
     * Accept-Language, so that header also counts as a sign of a browser. Node's fetch sends it too. We recognize Node
     * because it sends Sec-Fetch-Mode without Sec-Fetch-Site. A browser sends both or neither, and a page cannot set
     * them.
     */
    private static boolean mayBeBrowser(HttpServletRequest request) {
        return hasBrowserAgent(request)
                || request.getHeader(HttpHeaders.ORIGIN) != null
                || request.getHeader("Sec-Fetch-Site") != null
                || (request.getHeader(HttpHeaders.ACCEPT_LANGUAGE) != null
                        && request.getHeader("Sec-Fetch-Mode") == null);
    }

    private static boolean hasBrowserAgent(HttpServletRequest request) {
        String agent = request.getHeader(HttpHeaders.USER_AGENT);
        return agent != null && agent.startsWith("Mozilla/");
    }

    /** Without TLS or loopback, a browser does not say which page wants an image. Such a GET changes something only with auto_commit. */
    private static boolean mayBeForeign(HttpServletRequest request) {
        return CrossOrigin.isForeign(request)
                || (hasBrowserAgent(request)
                        && request.getHeader("Sec-Fetch-Site") == null
                        && request.getHeader(HttpHeaders.AUTHORIZATION) == null
                        && request.getMethod().matches("GET|HEAD")
                        && request.getParameter("auto_commit") != null);
    }
}
