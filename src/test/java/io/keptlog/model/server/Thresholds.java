// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model.server;

import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.FieldModel;
import java.lang.classfile.instruction.ConstantInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Shrinks the server's limits on numbers of jobs, so that a history with a few dozen messages crosses them. A threshold
 * is a constant of the type int from 1,000 to 110,000 in the packages that handle jobs, so a new one needs no entry
 * here. The compiler has copied each constant to where it is used, and the class loader replaces these copies in the
 * class that declares it.
 */
public final class Thresholds {
    private static final Pattern CLASSES = Pattern.compile("io/keptlog/(claims|service/groups|service/carry)/.*");

    /** Times, sizes and stored flags, and the limits on what a request may ask for. */
    private static final Pattern KEPT = Pattern.compile(
            "JobName\\.EXCLUSIVE|.*_(MILLIS|SECONDS|BYTES)|JobService\\.JOBS_MAX|GroupOptionsUpdate\\..*|JobCodec\\..*");

    private static final int SMALLEST = 1_000;
    private static final int LARGEST = 110_000;

    private static int thousand = SMALLEST;

    private Thresholds() {}

    /** From now on, 1,000 is this number, 10,000 twice as much, and 100,000 four times. */
    public static void shrinkTo(int number) {
        thousand = number;
    }

    static void restore() {
        thousand = SMALLEST;
    }

    /** The present value of the threshold that the product has set to this one. */
    public static int of(int value) {
        return thousand == SMALLEST ? value : thousand * (value < 10_000 ? 1 : value < 100_000 ? 2 : 4);
    }

    static byte[] rewrite(byte[] bytes) {
        ClassFile file = ClassFile.of();
        ClassModel type = file.parse(bytes);
        String name = type.thisClass().asInternalName();
        if (!CLASSES.matcher(name).matches()) {
            return bytes;
        }
        var thresholds = new HashSet<Object>();
        var others = new HashSet<Object>();
        for (FieldModel field : type.fields()) {
            field.findAttribute(Attributes.constantValue()).ifPresent(attribute -> {
                Object value = attribute.constant().constantValue();
                String fullName = name.substring(name.lastIndexOf('/') + 1) + "." + field.fieldName();
                if (value instanceof Integer number
                        && number >= SMALLEST
                        && number <= LARGEST
                        && !KEPT.matcher(fullName).matches()) {
                    thresholds.add(number);
                    thresholds.add(number.longValue());
                } else {
                    others.add(value);
                }
            });
        }
        // A copy does not say which constant it came from.
        thresholds.removeAll(others);
        return thresholds.isEmpty()
                ? bytes
                : file.transformClass(
                        type,
                        ClassTransform.transformingMethodBodies((code, element) -> rewrite(thresholds, code, element)));
    }

    private static void rewrite(Set<Object> thresholds, CodeBuilder code, CodeElement element) {
        if (element instanceof ConstantInstruction load && thresholds.contains(load.constantValue())) {
            code.loadConstant(((Number) load.constantValue()).intValue());
            code.invokestatic(
                    ClassDesc.of(Thresholds.class.getName()),
                    "of",
                    MethodTypeDesc.of(ConstantDescs.CD_int, ConstantDescs.CD_int));
            if (load.constantValue() instanceof Long) {
                code.i2l();
            }
        } else {
            code.with(element);
        }
    }
}
