// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.users;

import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.storage.Catalog;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decides which stream an AWS key reaches if {@code keptlog dev} does not know the key. An ordinary server has no such object. Thread-safe. */
public final class DevelopmentKeys {
    private static final Logger LOG = LoggerFactory.getLogger(DevelopmentKeys.class);
    private static final Pattern ACCOUNT_ID = Pattern.compile("[0-9]{12}");

    private final Catalog catalog;
    private final AccessKeyService keys;
    private final AtomicBoolean hasExplainedAccounts = new AtomicBoolean();

    /** The id of an AWS key, and the name of the stream that it reaches as root. */
    public record StreamKey(String keyId, String stream) {}

    public DevelopmentKeys(Catalog catalog, AccessKeyService keys) {
        this.catalog = catalog;
        this.keys = keys;
    }

    /** Returns the stream for a request with this key, or null if the stream of the default account was deleted. */
    public @Nullable StreamEntry streamOf(String keyId) {
        StreamEntry named = namedBy(keyId);
        if (named != null) {
            return named;
        }
        if (ACCOUNT_ID.matcher(keyId).matches() && !hasExplainedAccounts.getAndSet(true)) {
            LOG.warn(
                    "No stream has the account id of a key, so that key shares the queues of the account {} with all other unknown keys: key={}."
                            + " To give a key its own queues, declare a stream with that account_id in a definitions file.",
                    DevelopmentMode.ACCOUNT_ID,
                    keyId);
        }
        return namedBy(DevelopmentMode.ACCOUNT_ID);
    }

    /** Returns a key for each of the named streams that exists, in the same order. */
    public List<StreamKey> keysOf(List<String> streams) {
        return streams.stream()
                .flatMap(name -> Stream.ofNullable(catalog.state().findStream(new Identifier.Name(name))))
                .map(this::keyOf)
                .toList();
    }

    /**
     * Returns the key that the command exports. Its stream is that of the default account if the file declares that stream or none, and otherwise the
     * file's first one.
     */
    public StreamKey preferred(List<String> declaredStreams) {
        List<StreamKey> declared = keysOf(declaredStreams);
        StreamEntry byDefault = namedBy(DevelopmentMode.ACCOUNT_ID);
        if (byDefault != null && (declared.isEmpty() || declaredStreams.contains(byDefault.name()))) {
            return keyOf(byDefault);
        }
        return declared.isEmpty() ? new StreamKey(DevelopmentMode.KEY, DevelopmentMode.STREAM) : declared.getFirst();
    }

    private StreamKey keyOf(StreamEntry stream) {
        if (reaches(DevelopmentMode.ACCOUNT_ID, stream) && keys.find(DevelopmentMode.KEY) == null) {
            return new StreamKey(DevelopmentMode.KEY, stream.name());
        }
        boolean byAccount = reaches(stream.accountId(), stream) && keys.find(stream.accountId()) == null;
        return new StreamKey(byAccount ? stream.accountId() : spareKey(stream), stream.name());
    }

    private boolean reaches(String keyId, StreamEntry stream) {
        StreamEntry named = namedBy(keyId);
        return named != null && named.id() == stream.id();
    }

    /**
     * Returns the id of an AWS key that reaches exactly this stream. A stream's account id cannot always serve as its
     * key, because several streams may share one.
     */
    private static String spareKey(StreamEntry stream) {
        return "keptlog-stream-" + stream.id();
    }

    private @Nullable StreamEntry namedBy(String keyId) {
        Collection<StreamEntry> streams = catalog.state().streams().values();
        return streams.stream()
                .filter(stream ->
                        stream.accountId().equals(keyId) || spareKey(stream).equals(keyId))
                .min(Comparator.comparing((StreamEntry stream) -> !hasAccountFromFile(stream))
                        .thenComparingInt(StreamEntry::id))
                .orElseGet(() -> keys.findAccount(keyId));
    }

    /**
     * Returns whether a definitions file has set the stream's account id. The stream {@code dev} does not count,
     * because {@code keptlog dev} sets its account id itself.
     */
    private static boolean hasAccountFromFile(StreamEntry stream) {
        return stream.options().containsKey(StreamEntry.ACCOUNT_ID)
                && !stream.name().equals(DevelopmentMode.STREAM);
    }
}
