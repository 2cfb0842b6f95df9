// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/**
 * The stored form of a message, little-endian and unaligned:
 *
 * <pre>
 *  0  u32   length of the whole record, these bytes included
 *  4  u32   CRC32C of the bytes from 8 to the end
 *  8  u128  message id (low half first)
 * 24  u64   origin timestamp, microseconds since the epoch
 * 32  u32   payload length, bytes
 * 36  u32   user headers length, bytes
 * 40  u8    form of the user headers: 0 none, 1 sent as a list, 2 sent as raw bytes
 * 41  u24   attributes length, bytes
 * 44        user headers, then payload, then attributes
 * </pre>
 *
 * The offset of a message is the base offset of its frame plus its index in the frame; its timestamp is the frame's append time. User headers are
 * stored in Iggy's raw form: for each header the kind (u8), length (u32) and bytes of the key, then the same for the value.
 *
 * <p>Attributes are the key, the time of delivery, the content type and the headers of an event ({@link EventAttributes}). Each is a type (u8), a length (u16) and its
 * bytes. The key comes first and the time (u64, Unix milliseconds) next, so that both are found without a search. A header's value follows its
 * name. Records from before format 2 have no attributes, and those from before format 3 have no time. From format 6 on, a
 * {@link Routing} can follow the time. From format 10 on, {@link JobOptions} can stand in its place.
 */
public final class RecordLayout {
    private RecordLayout() {}

    public static final int LENGTH = 0;
    public static final int CRC = 4;
    public static final int ID_LOW = 8;
    public static final int ID_HIGH = 16;
    public static final int ORIGIN_TIMESTAMP = 24;
    public static final int PAYLOAD_LENGTH = 32;
    public static final int HEADERS_LENGTH = 36;
    public static final int HEADERS_FORM = 40;
    public static final int HEADER_BYTES = 44;

    /** The form and the attributes' length are read as one u32. */
    static final int ATTRIBUTES_LENGTH_SHIFT = 8;

    static final int ATTRIBUTE_PREFIX_BYTES = 3;
    static final int ATTRIBUTE_KEY = 1;
    static final int ATTRIBUTE_CONTENT_TYPE = 2;
    static final int ATTRIBUTE_HEADER_NAME = 3;
    static final int ATTRIBUTE_HEADER_VALUE = 4;
    static final int ATTRIBUTE_DELIVER_AT = 5;
    static final int ATTRIBUTE_ORIGIN = 6;
    static final int ATTRIBUTE_RECIPIENT = 7;
    static final int ATTRIBUTE_JOB_OPTIONS = 8;

    public static final int FORM_NONE = 0;
    public static final int FORM_LIST = 1;
    public static final int FORM_RAW = 2;

    public static final ValueLayout.OfInt U32 = ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    public static final ValueLayout.OfLong U64 = ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
}
