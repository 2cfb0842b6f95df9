// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.util.Set;

/**
 * Pauses and resumes the listeners of this instance by their {@link KeptlogListener#id}. Other instances go on. Methods that share a group and take
 * different types pause together. An unknown id is an {@link IllegalArgumentException}. Thread-safe.
 */
public interface KeptlogListenerRegistry {
    /** The ids of all listeners. */
    Set<String> getListenerIds();

    /** Takes no more events, and returns at once. Calls that are running finish. */
    void pause(String id);

    /** Takes events again. A broadcast listener continues where it paused. */
    void resume(String id);

    /** Whether {@link #pause} was called last, and not {@link #resume}. */
    boolean isPauseRequested(String id);
}
