// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.message.EventAttributes;

/** Takes the events of one request, in their order. The arrays may be reused when a call returns. */
public interface EventSink {
    /** The whole decoded body, before its first event. Not called for a body that is split while it arrives. */
    default void body(byte[] bytes, int length) {}

    /** The next event is stored only if no other was stored with this id. */
    default void nextOnce(byte[] id) {}

    /**
     * Says that the next event's payload lies inside a well-formed record, which has its id and its attributes.
     *
     * @return true if the sink copies that record and checks the copy against the record's checksum
     */
    default boolean nextIsRecord() {
        return false;
    }

    /** The server has drawn the next event's id, so a repeat has another. */
    default void nextIdIsRandom() {}

    /** The next event has this delay, and its attributes have no time of delivery. */
    default void nextIsDelayed(DeliveryTime.After delay) {}

    void add(EventAttributes attributes, byte[] payload, int from, int length, long idHigh, long idLow);
}
