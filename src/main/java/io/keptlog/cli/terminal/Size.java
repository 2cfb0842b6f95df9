// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import io.keptlog.domain.Quantities;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Reads a number of bytes such as 512, 10K or 1MiB. The command checks its range. */
public final class Size implements ITypeConverter<Integer> {
    @Override
    public Integer convert(String text) {
        if (text.matches("[+-][0-9]{1,9}")) {
            return Integer.valueOf(text);
        }
        return Quantities.bytes(text)
                .filter(bytes -> bytes >= 0 && bytes <= Integer.MAX_VALUE)
                .map(Long::intValue)
                .orElseThrow(() -> new TypeConversionException(
                        "'" + text + "' is not a size below 2 GiB, such as 512, 10K or 1MiB"));
    }
}
