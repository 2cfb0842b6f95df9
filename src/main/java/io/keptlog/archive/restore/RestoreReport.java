// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.domain.catalog.CatalogState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a restore has brought back.
 *
 * @param dataDir null after a restore into a cluster
 * @param metadataUri the cluster's address after a restore into a cluster, otherwise null
 * @param moment when the state was taken
 * @param epoch the restored server uses only epochs above this one
 * @param missing what the result lacks, one sentence each
 * @param lostMessages how many of that moment's messages it lacks
 */
public record RestoreReport(
        @Nullable String dataDir,
        @Nullable String metadataUri,
        long commit,
        Instant moment,
        int partitions,
        long messages,
        long bytes,
        long epoch,
        boolean tookOver,
        boolean resumed,
        long lostMessages,
        List<String> missing,
        List<String> warnings) {
    static List<String> warnings(String noun, boolean tookOver, boolean safeFence) {
        List<String> warnings = new ArrayList<>(
                List.of(
                        "Users, tokens and access keys that were deleted after this moment are back, and so are earlier passwords and permissions. Everybody has to log in again, and read links must be made again.",
                        "Idempotent producers that went on after this moment get sequence_gap.",
                        "New messages get offsets that the lost server may have used. If you use offsets as fencing tokens, compare the epoch too.",
                        "Consumers and workers get again what they finished after this moment.",
                        "Retention keeps the restored messages until you resolve the restore's report: keptlog recovery list."));
        if (!tookOver) {
            warnings.add(
                    "This " + noun
                            + " does not write to that archive. If it is to replace the lost server, restore with --take-over, or give it a new archive.");
        } else if (!safeFence) {
            warnings.add("The store does not keep conditional writes, so make sure that the old server is stopped.");
        }
        return warnings;
    }

    static List<String> aboutAccessKeys(CatalogState catalog) {
        boolean needMasterSecret = catalog.users().values().stream()
                .flatMap(user -> user.accessKeys().values().stream())
                .anyMatch(key -> key.masterSecretCheck() != null);
        return needMasterSecret
                ? List.of(
                        "Some access keys were made with a master secret, which no archive contains. They fail unless the server starts with the same keptlog.sqs.master-secret.")
                : List.of();
    }
}
