// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import com.google.common.base.Strings;
import org.jspecify.annotations.Nullable;

/**
 * A key with which a user signs SQS requests for one stream. Stored as JSON: the names of the components must not change. Times in
 * microseconds since the epoch.
 *
 * @param secretSalt in hex. The key's secret is computed from it, so it is as confidential as the secret unless there is a master secret
 * @param masterSecretCheck tells whether a server has the master secret that the key was made with; null if it was made without one
 * @param expiryAtMicros −1 = never
 */
public record AccessKeyEntry(
        String name,
        String id,
        int streamId,
        String secretSalt,
        @Nullable String masterSecretCheck,
        long createdAtMicros,
        long expiryAtMicros) {

    public boolean isExpired(long nowMicros) {
        return expiryAtMicros >= 0 && nowMicros >= expiryAtMicros;
    }

    /** The stream's id as an AWS account. */
    public String accountId() {
        return Strings.padStart(Integer.toString(streamId), 12, '0');
    }

    @Override
    public String toString() {
        return "AccessKeyEntry[" + name + "]";
    }
}
