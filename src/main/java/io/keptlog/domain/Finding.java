// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Something that needs an operator's attention now.
 *
 * @param text a sentence; for a group, a consumer or a bookie, a phrase that follows its name
 * @param bookie null unless it is about one
 * @param subject what the finding is about, such as a schedule or a token; null if no {@link Subject.Kind} fits
 * @param ownAdvice what to do in this very case, or null to give the general advice for the reason
 */
public record Finding(
        Reason reason,
        Severity severity,
        String text,
        @Nullable String bookie,
        @Nullable Subject subject,
        @Nullable String ownAdvice) {
    /** Replies, metrics and alert rules have these names in lower case, so they must not change. */
    public enum Reason {
        FAULT,
        REPORT_OPEN,
        ARCHIVE_FAILING,
        ARCHIVE_PROBLEM,
        ARCHIVE_BEHIND,
        DISK_DOUBTFUL,
        DISK_NEARLY_FULL,
        DISK_STALLED,
        THREAD_STALLED,
        LOG_BLOCKED,
        DEFINITIONS_NOT_APPLIED,
        DEFINITIONS_WARNING,
        SENDER_STOPPED,
        SCHEDULE_FAILING,
        SCHEDULE_DROPPED,
        SUBSCRIPTION_BROKEN,
        PUBLISH_FAILING,
        CREDENTIAL_EXPIRES,
        ACCESS_KEYS_UNPROTECTED,
        CERTIFICATE_EXPIRES,
        CERTIFICATE_INVALID,
        ISSUER_UNREACHABLE,
        NO_OWNER,
        ZOOKEEPER_DOWN,
        NO_SPARE_BOOKIE,
        NOT_REDUNDANT,
        METADATA_LARGE,
        BOOKIE_DOWN,
        BOOKIE_READ_ONLY,
        BOOKIE_SILENT,
        BOOKIE_WITHOUT_FSYNC,
        BOOKIE_NEARLY_FULL,
        COPIES_MISSING,
        PAUSED,
        BLOCKED,
        DEAD_LETTERS,
        LOST,
        RESULTS_LOST,
        HINDERED,
        NO_WORKER,
        BEHIND,
        HOLDS_BACK_RETENTION,
        /** Something could not be checked. */
        INCOMPLETE;

        public String wireName() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The worst comes first. */
    public enum Severity {
        CRITICAL,
        WARNING
    }

    /** The kind of thing that a finding is about, and the IDs of the stream, the topic or the user that has it. */
    public record Subject(
            Kind kind,
            @Nullable Integer streamId,
            @Nullable Integer topicId,
            @Nullable Integer userId) {
        /** Replies have these names in lower case, so they must not change. */
        public enum Kind {
            INBOX,
            SCHEDULE,
            GROUP,
            SNS_TOPIC,
            TOKEN,
            ACCESS_KEY
        }

        public static Subject inStream(Kind kind, int streamId) {
            return new Subject(kind, streamId, null, null);
        }

        public static Subject inTopic(Kind kind, int streamId, int topicId) {
            return new Subject(kind, streamId, topicId, null);
        }

        public static Subject ofUser(Kind kind, int userId) {
            return new Subject(kind, null, null, userId);
        }
    }

    public static Finding critical(Reason reason, String text) {
        return new Finding(reason, Severity.CRITICAL, text, null, null, null);
    }

    public static Finding warning(Reason reason, String text) {
        return new Finding(reason, Severity.WARNING, text, null, null, null);
    }

    public Finding ofBookie(String id) {
        return new Finding(reason, severity, text, id, subject, ownAdvice);
    }

    public Finding about(Subject thing) {
        return new Finding(reason, severity, text, bookie, thing, ownAdvice);
    }

    public Finding advising(String advice) {
        return new Finding(reason, severity, text, bookie, subject, advice);
    }
}
