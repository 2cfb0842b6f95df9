// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Finding;
import io.keptlog.domain.Finding.Reason;
import io.keptlog.storage.AllBrokers;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Finds out which of the certificates that this server has loaded end soon, or cannot be used. Open connections outlast a
 * certificate, so nothing else shows that until they break. Thread-safe.
 */
public final class Certificates {
    /** Tools that renew certificates mostly do so when a third of their time is left. */
    private static final int NOTICE_PART = 4;

    private static final Duration NOTICE_MIN = Duration.ofHours(1);
    private static final Duration NOTICE_MAX = Duration.ofDays(30);
    private static final Duration ANSWER = Duration.ofSeconds(2);

    private final InstantSource clock;
    private final Map<String, List<Used>> bySetting = new ConcurrentSkipListMap<>();
    private volatile String prefix = "";
    private volatile Supplier<List<Finding>> ofAllBrokers = this::findings;

    public enum Kind {
        CERTIFICATE,
        AUTHORITY
    }

    /** @param untrusted whether it had to be signed by one of the server's own authorities, and is not */
    private record Used(Kind kind, X509Certificate certificate, boolean untrusted) {}

    /** @param clock the machine's, because TLS goes by it */
    public Certificates(InstantSource clock) {
        this.clock = clock;
    }

    /** @param subject names this node or broker */
    public void joinCluster(String subject, AllBrokers brokers) {
        prefix = subject + ": ";
        AllBrokers.Query<String, Finding[]> query = brokers.register(
                "certificates", String.class, Finding[].class, _ -> findings().toArray(Finding[]::new));
        ofAllBrokers = () -> query.ask("", Deadline.in(ANSWER)).replies().stream()
                .flatMap(Stream::of)
                .toList();
    }

    /**
     * Replaces what a setting has loaded. A trust store may have many authorities that nobody needs. So of those that
     * have signed a chain, only the last to end counts, and if there is none, the last of all.
     *
     * @param chains those that the server presents, each with its own certificate first
     * @param callsItself whether the server must trust these chains, as a node must
     */
    public void loaded(
            String setting, List<List<X509Certificate>> chains, List<X509Certificate> trusted, boolean callsItself) {
        var used = new LinkedHashMap<X509Certificate, Used>();
        for (List<X509Certificate> chain : chains) {
            List<X509Certificate> signers = trusted.stream()
                    .filter(authority -> chain.stream().anyMatch(one -> vouchesFor(authority, one)))
                    .toList();
            used.put(
                    chain.getFirst(),
                    new Used(
                            Kind.CERTIFICATE,
                            chain.getFirst(),
                            callsItself && !trusted.isEmpty() && signers.isEmpty()));
            Stream.concat(chain.stream(), lastToEnd(signers))
                    .forEach(one -> used.putIfAbsent(one, new Used(Kind.AUTHORITY, one, false)));
        }
        lastToEnd(trusted).forEach(one -> used.putIfAbsent(one, new Used(Kind.AUTHORITY, one, false)));
        bySetting.put(setting, List.copyOf(used.values()));
    }

    private static boolean vouchesFor(X509Certificate authority, X509Certificate certificate) {
        if (authority.equals(certificate)
                || !authority.getSubjectX500Principal().equals(certificate.getIssuerX500Principal())) {
            return authority.equals(certificate);
        }
        try {
            certificate.verify(authority.getPublicKey());
            return true;
        } catch (GeneralSecurityException anotherKey) {
            return false;
        }
    }

    private static Stream<X509Certificate> lastToEnd(List<X509Certificate> some) {
        return some.stream().max(Comparator.comparing(Certificates::end)).stream();
    }

    private static Instant end(X509Certificate certificate) {
        return certificate.getNotAfter().toInstant();
    }

    /** Until the first one of this kind ends; negative afterwards. */
    public Optional<Duration> timeLeft(Kind kind) {
        return bySetting.values().stream()
                .flatMap(List::stream)
                .filter(one -> one.kind == kind)
                .map(one -> Duration.between(clock.instant(), end(one.certificate)))
                .min(Comparator.naturalOrder());
    }

    /** Also those of the other brokers that answer. */
    List<Finding> allFindings() {
        return ofAllBrokers.get();
    }

    /** Makes no calls. */
    public List<Finding> findings() {
        return bySetting.keySet().stream().flatMap(this::findingsOf).toList();
    }

    /** Why new connections with these settings fail, in sentences. Makes no calls. */
    public Stream<String> whyInvalid(List<String> settings) {
        return settings.stream()
                .flatMap(this::findingsOf)
                .filter(finding -> finding.reason() == Reason.CERTIFICATE_INVALID)
                .map(Finding::text);
    }

    private Stream<Finding> findingsOf(String setting) {
        return bySetting.getOrDefault(setting, List.of()).stream().flatMap(one -> check(setting, one).stream());
    }

    private Optional<Finding> check(String setting, Used used) {
        Instant now = clock.instant();
        Instant begin = used.certificate.getNotBefore().toInstant();
        Instant end = end(used.certificate);
        String subject = prefix + "The " + used.kind.name().toLowerCase(Locale.ROOT) + " "
                + used.certificate.getSubjectX500Principal() + " of " + setting;
        if (now.isAfter(end)) {
            return invalid(subject + " expired at " + end, "Replace its files.");
        }
        if (now.isBefore(begin)) {
            return invalid(subject + " is not valid before " + begin, "Check the clock.");
        }
        if (used.untrusted) {
            return invalid(subject + " has no authority in the bundle's trust store", "Add that on all nodes.");
        }
        long noticeSeconds = Math.clamp(
                Duration.between(begin, end).toSeconds() / NOTICE_PART, NOTICE_MIN.toSeconds(), NOTICE_MAX.toSeconds());
        return now.plusSeconds(noticeSeconds).isBefore(end)
                ? Optional.empty()
                : Optional.of(Finding.warning(
                        Reason.CERTIFICATE_EXPIRES, subject + " expires at " + end + ". Replace its files."));
    }

    private static Optional<Finding> invalid(String cause, String advice) {
        return Optional.of(
                Finding.critical(Reason.CERTIFICATE_INVALID, cause + ", so new connections can fail. " + advice));
    }
}
