// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.primitives.Ints;
import java.math.BigDecimal;
import java.security.MessageDigest;
import java.util.Base64;
import java.util.HexFormat;
import java.util.SortedMap;
import java.util.regex.Pattern;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;

/**
 * The value of a message's attribute.
 *
 * @param type {@code String}, {@code Number} or {@code Binary}, and perhaps a dot and a label of the sender's choice
 * @param value UTF-8, unless the type is binary
 */
public record MessageAttribute(String type, byte[] value) {
    public static final String STRING = "String";
    public static final String BINARY = "Binary";

    private static final String NUMBER = "Number";
    private static final int NAME_MAX_CHARS = 256;
    private static final int NUMBER_MAX_CHARS = 256;
    private static final Pattern TYPE = Pattern.compile("(?s)(String|Number|Binary)(\\..+)?");

    /** Letters of any script, as AWS accepts them, in parts with single dots between them. */
    private static final Pattern NAME = Pattern.compile("(?iU)(?!aws\\.|amazon\\.)[\\w-]++(\\.[\\w-]++)*+");

    public static MessageAttribute ofText(String text) {
        return new MessageAttribute(STRING, text.getBytes(UTF_8));
    }

    /**
     * An attribute as a request has it.
     *
     * @throws SqsException INVALID_PARAMETER_VALUE
     */
    public static MessageAttribute parse(
            String name, @Nullable String type, @Nullable String text, @Nullable String base64) {
        if (name.length() > NAME_MAX_CHARS || !NAME.matcher(name).matches()) {
            throw invalid(
                    name,
                    "needs a name of at most " + NAME_MAX_CHARS + " letters, digits, hyphens, underscores and dots."
                            + " A dot must stand between the others, and the name must not begin with 'AWS.' or 'Amazon.'");
        }
        if (type == null || !isType(type)) {
            throw invalid(name, "needs the DataType String, Number or Binary, which a dot and a label may follow");
        }
        boolean binary = type.startsWith(BINARY);
        String given = binary ? base64 : text;
        if (given == null || given.isEmpty() || (binary ? text : base64) != null) {
            throw invalid(
                    name,
                    "must have a " + (binary ? "BinaryValue" : "StringValue")
                            + " that is not empty, and no other value");
        }
        byte[] value = binary ? decoded(name, given) : encoded(name, given);
        if (type.startsWith(NUMBER) && !isNumber(given)) {
            throw invalid(name, "has the type Number, but its value is not a number");
        }
        return new MessageAttribute(type, value);
    }

    private static byte[] decoded(String name, String base64) {
        try {
            return Base64.getDecoder().decode(base64);
        } catch (IllegalArgumentException e) {
            throw invalid(name, "has a BinaryValue that is not base64");
        }
    }

    private static byte[] encoded(String name, String text) {
        if (!SqsMessage.isXmlText(text)) {
            throw invalid(name, "has a character that XML does not allow");
        }
        return text.getBytes(UTF_8);
    }

    static boolean isType(String type) {
        return type.length() <= NAME_MAX_CHARS && TYPE.matcher(type).matches() && SqsMessage.isXmlText(type);
    }

    private static boolean isNumber(String text) {
        try {
            return text.length() <= NUMBER_MAX_CHARS && new BigDecimal(text).precision() > 0;
        } catch (NumberFormatException e) {
            return false;
        }
    }

    static SqsException invalid(String name, String rule) {
        return SqsException.invalid("The message attribute " + SqsException.quoted(name) + " " + rule + ".");
    }

    public boolean isBinary() {
        return type.startsWith(BINARY);
    }

    /** The digest by which SDKs check attributes, as the SQS Developer Guide defines it. */
    public static String md5Hex(SortedMap<String, MessageAttribute> attributes) {
        MessageDigest md5 = DigestUtils.getMd5Digest();
        attributes.forEach((name, attribute) -> {
            addWithLength(md5, name.getBytes(UTF_8));
            addWithLength(md5, attribute.type.getBytes(UTF_8));
            md5.update((byte) (attribute.isBinary() ? 2 : 1));
            addWithLength(md5, attribute.value);
        });
        return HexFormat.of().formatHex(md5.digest());
    }

    private static void addWithLength(MessageDigest md5, byte[] bytes) {
        md5.update(Ints.toByteArray(bytes.length));
        md5.update(bytes);
    }
}
