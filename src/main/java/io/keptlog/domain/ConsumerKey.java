// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.nio.charset.StandardCharsets;
import org.apache.commons.codec.digest.XXHash32;
import org.jspecify.annotations.Nullable;

/**
 * Identifies the owner of a stored offset by kind and id. Keys that differ only in the name are equal; {@link #requireOwnerOf} tells them apart.
 *
 * @param id unsigned 32-bit number in an int
 * @param name what the client calls the consumer; null if it uses the number, or if the name is not known
 */
public record ConsumerKey(Kind kind, int id, @Nullable String name) {
    /** Consumers and consumer groups have separate ids. */
    public enum Kind {
        CONSUMER,
        CONSUMER_GROUP
    }

    /** The consumer of a request that names none. */
    public static final ConsumerKey DEFAULT = new ConsumerKey(Kind.CONSUMER, 1);

    public ConsumerKey(Kind kind, int id) {
        this(kind, id, null);
    }

    /** A consumer's name stands for its hash, so a name and that number are the same consumer. */
    public static ConsumerKey consumer(Identifier identifier) {
        return switch (identifier) {
            case Identifier.Numeric n -> new ConsumerKey(Kind.CONSUMER, (int) n.value());
            case Identifier.Name name -> {
                // The name as it is stored: UTF-8 has no form for half of a surrogate pair.
                byte[] bytes = name.value().getBytes(StandardCharsets.UTF_8);
                yield new ConsumerKey(Kind.CONSUMER, hash(bytes), new String(bytes, StandardCharsets.UTF_8));
            }
        };
    }

    /** XXH32 with seed 0, as Iggy uses it for the names of consumers and the keys of messages; an unsigned 32-bit number in an int. */
    public static int hash(byte[] bytes) {
        var hash = new XXHash32();
        hash.update(bytes, 0, bytes.length);
        return (int) hash.getValue();
    }

    /**
     * Keeps a name away from the offset of another name with the same hash. A number reaches the offset under any name, and an offset without
     * a name belongs to the first name that stores it.
     *
     * @param stored the key under which the offset with this id is stored
     * @throws KeptlogException INVALID_IDENTIFIER
     */
    public void requireOwnerOf(ConsumerKey stored) {
        // A broker of an earlier version may have garbled a name with a NUL character; that name no longer has this
        // hash.
        if (name != null
                && stored.name != null
                && !name.equals(stored.name)
                && hash(stored.name.getBytes(StandardCharsets.UTF_8)) == id) {
            throw new KeptlogException(
                    ErrorCode.INVALID_IDENTIFIER,
                    "The consumer name '" + name + "' has the same hash (" + Integer.toUnsignedString(id)
                            + ") as another name that has an offset in this partition. Choose a different name.",
                    "consumer_id");
        }
    }

    public ConsumerKey named(@Nullable String newName) {
        return new ConsumerKey(kind, id, newName);
    }

    /** The name, or else the number. Requests accept both. */
    public String label() {
        return name == null ? Integer.toUnsignedString(id) : name;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof ConsumerKey key && key.id == id && key.kind == kind;
    }

    @Override
    public int hashCode() {
        return 31 * kind.hashCode() + id;
    }
}
