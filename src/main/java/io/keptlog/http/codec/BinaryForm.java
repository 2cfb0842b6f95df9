// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import org.springframework.http.MediaType;

/**
 * Events as their stored records ({@link io.keptlog.domain.message.RecordLayout}), for sends, reads and claims. docs/formats.md describes it for
 * the authors of clients. Little-endian:
 *
 * <pre>
 * a send:   "KLS", u8 version, u32 count, the records, u32 CRC32C of everything before
 * batches:  "KLB", u8 version, u32 count, the batches, u32 CRC32C of everything before
 * batch:    u32 partition, u32 epoch, u64 producer id, u64 sequence or fingerprint, u32 count, u32 length of the idempotency key,
 *           u32 length of the records, the key, the records
 * a reply:  "KLR", u8 version, sections, u32 CRC32C of everything before
 * section:  u32 type, u32 length of the rest
 *   1 run      u32 partition, u32 count, u64 first offset, u64 append time in microseconds, u32 delivery count, the records
 *   2 block    the same five numbers, u32 codec, u32 records to skip, u32 original length, a stored block
 *   3 summary  the JSON reply without its events and cursor; a page has one only if it has gaps
 *   4 cursor   ends a page
 * </pre>
 */
public final class BinaryForm {
    public static final String TYPE = "application/vnd.keptlog.records";
    public static final MediaType MEDIA_TYPE = MediaType.parseMediaType(TYPE);

    static final int VERSION = 1;
    static final int VERSION_SHIFT = 24;
    static final int SEND_MAGIC = 'K' | 'L' << 8 | 'S' << 16;
    static final int BATCHES_MAGIC = 'K' | 'L' << 8 | 'B' << 16;
    static final int REPLY_MAGIC = 'K' | 'L' << 8 | 'R' << 16;

    static final int RUN = 1;
    static final int BLOCK = 2;
    static final int SUMMARY = 3;
    static final int CURSOR = 4;
    static final int LZ4 = 1;
    static final int ZSTD = 2;

    static final int SECTION_HEAD_BYTES = 8;
    static final int RUN_HEAD_BYTES = 28;
    static final int BLOCK_HEAD_BYTES = RUN_HEAD_BYTES + 12;

    private BinaryForm() {}
}
