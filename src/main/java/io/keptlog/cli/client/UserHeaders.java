// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.cli.terminal.Output;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;
import tools.jackson.databind.JsonNode;

/** Converts the headers of a message between text and the API's form, in which names and values have a kind and are base64. */
public final class UserHeaders {
    private UserHeaders() {}

    public record Header(String name, String value) {}

    /** Reads NAME=VALUE. */
    public static final class Parser implements ITypeConverter<Header> {
        @Override
        public Header convert(String text) {
            String[] parts = text.split("=", 2);
            if (parts.length < 2) {
                throw new TypeConversionException("'" + text + "' is not NAME=VALUE");
            }
            return new Header(parts[0], parts[1]);
        }
    }

    public static JsonNode of(List<Header> headers) {
        return Output.JSON.valueToTree(headers.stream()
                .map(one -> Map.of("key", string(one.name()), "value", string(one.value())))
                .toList());
    }

    private static Map<String, Object> string(String text) {
        return Map.of(
                "kind", "string", "value", Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8)));
    }

    /** For example "a=b, n=7". Headers that were sent as one block of bytes stay base64. */
    public static String text(JsonNode headers) {
        return headers.isString()
                ? headers.asString()
                : headers.valueStream()
                        .map(one -> part(one.path("key")) + "=" + part(one.path("value")))
                        .collect(Collectors.joining(", "));
    }

    private static String part(JsonNode part) {
        byte[] bytes = Base64.getDecoder().decode(part.path("value").asString());
        byte[] bigEndian = new byte[bytes.length];
        for (int i = 0; i < bytes.length; i++) {
            bigEndian[i] = bytes[bytes.length - 1 - i];
        }
        var unsigned = new BigInteger(1, bigEndian);
        return switch (part.path("kind").asString()) {
            case "string" -> new String(bytes, StandardCharsets.UTF_8);
            case "bool" -> Boolean.toString(unsigned.signum() != 0);
            case "int8", "int16", "int32", "int64", "int128" -> new BigInteger(bigEndian).toString();
            case "uint8", "uint16", "uint32", "uint64", "uint128" -> unsigned.toString();
            case "float32" -> Float.toString(Float.intBitsToFloat(unsigned.intValue()));
            case "float64" -> Double.toString(Double.longBitsToDouble(unsigned.longValue()));
            default -> HexFormat.of().formatHex(bytes);
        };
    }
}
