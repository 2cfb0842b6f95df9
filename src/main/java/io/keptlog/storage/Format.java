// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

/**
 * What this release adds to the stored formats. A cluster takes the step when all of its brokers know it, and one node
 * when it starts. A rolling upgrade starts only from the previous release, so each release deletes the step of the last
 * one. docs/formats.md lists the earlier versions.
 */
public enum Format {
    /**
     * Data directory 11: groups store which jobs have begun or failed for good, and the catalog stores who has declared
     * what.
     */
    BEGUN_JOBS(12);

    private final int catalogVersion;

    Format(int catalogVersion) {
        this.catalogVersion = catalogVersion;
    }

    /** The first version of a cluster's catalog that has this step. */
    public int catalogVersion() {
        return catalogVersion;
    }
}
