// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

/** The source that last declared a schedule, and may therefore drop that schedule. The catalog stores these names, so they must not change. */
public enum Declarer {
    /** The schedule was only set directly, for example in the console. Nothing pauses it by itself. */
    NONE,
    /** A definitions file. */
    FILE,
    /** The code of a worker. */
    CODE,
    /** An application, at run time. It never drops a schedule, and a worker's code cannot take its schedules over. */
    RUNTIME
}
