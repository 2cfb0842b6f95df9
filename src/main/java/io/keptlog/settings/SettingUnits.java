// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import io.keptlog.domain.Quantities;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.core.convert.ConversionFailedException;
import org.springframework.core.convert.TypeDescriptor;
import org.springframework.core.convert.converter.GenericConverter;
import org.springframework.util.unit.DataSize;

/** Lets settings take the durations and sizes of the API, such as 1.5h and 10Gi. What Spring can read keeps Spring's meaning. */
public final class SettingUnits implements GenericConverter {
    @Override
    public Set<ConvertiblePair> getConvertibleTypes() {
        return Set.of(
                new ConvertiblePair(String.class, Duration.class), new ConvertiblePair(String.class, DataSize.class));
    }

    @Override
    public @Nullable Object convert(@Nullable Object source, TypeDescriptor sourceType, TypeDescriptor targetType) {
        try {
            return ApplicationConversionService.getSharedInstance().convert(source, sourceType, targetType);
        } catch (ConversionFailedException e) {
            String text = String.valueOf(source).strip();
            Optional<?> value = targetType.getType() == Duration.class
                    ? Quantities.duration(text)
                    : Quantities.binaryBytes(text).filter(bytes -> bytes >= 0).map(DataSize::ofBytes);
            return value.orElseThrow(() -> e);
        }
    }
}
