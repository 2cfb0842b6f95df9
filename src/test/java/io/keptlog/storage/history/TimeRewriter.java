// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.history;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDesc;
import java.lang.constant.DirectMethodHandleDesc;
import java.lang.constant.DynamicCallSiteDesc;
import java.lang.constant.MethodHandleDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.invoke.MethodType;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Loads the product's classes anew with each call that looks at the clock, waits for it, or throws dice, led to {@link SimulatedTime}. Everything else
 * in them is what runs in the product.
 */
public final class TimeRewriter extends ClassLoader {
    private static final String OWN = "io.keptlog.";

    private record Call(ClassDesc owner, String name, List<ClassDesc> parameters) {}

    private final Map<Call, DirectMethodHandleDesc> replacements = new HashMap<>();
    private final Predicate<String> unchanged;
    private final UnaryOperator<byte[]> preparation;

    TimeRewriter() {
        this(name -> false, UnaryOperator.identity());
    }

    /**
     * @param unchanged the names of classes that keep their calls
     * @param preparation changes each class file first
     * @param more further classes with methods that are marked with {@link Replaces}
     */
    public TimeRewriter(Predicate<String> unchanged, UnaryOperator<byte[]> preparation, Class<?>... more) {
        super("simulated-time", TimeRewriter.class.getClassLoader());
        this.preparation = preparation;
        this.unchanged = unchanged.or(SimulatedTime.class.getName()::equals);
        Stream.concat(Stream.of(SimulatedTime.class), Stream.of(more))
                .flatMap(type -> Stream.of(type.getMethods()))
                .filter(method -> method.isAnnotationPresent(Replaces.class))
                .forEach(this::add);
    }

    private void add(Method method) {
        Replaces replaces = method.getAnnotation(Replaces.class);
        MethodTypeDesc type = MethodType.methodType(method.getReturnType(), method.getParameterTypes())
                .describeConstable()
                .orElseThrow();
        for (Class<?> owner : replaces.value()) {
            Class<?> first = method.getParameterCount() == 0 ? Object.class : method.getParameterTypes()[0];
            // A Thread is a Runnable, but Thread.startVirtualThread(Runnable) is static.
            boolean hasReceiver = first != Object.class
                    && first != Runnable.class
                    && first.isAssignableFrom(owner)
                    && replaces.nested().isEmpty();
            replacements.put(
                    new Call(
                            ClassDesc.of(owner.getName() + replaces.nested()),
                            method.getName(),
                            type.parameterList().subList(hasReceiver ? 1 : 0, type.parameterCount())),
                    MethodHandleDesc.ofMethod(
                            DirectMethodHandleDesc.Kind.STATIC,
                            ClassDesc.of(method.getDeclaringClass().getName()),
                            method.getName(),
                            type));
        }
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (!name.startsWith(OWN)) {
            return super.loadClass(name, resolve);
        }
        synchronized (getClassLoadingLock(name)) {
            Class<?> loaded = findLoadedClass(name);
            return loaded != null ? loaded : define(name);
        }
    }

    private Class<?> define(String name) throws ClassNotFoundException {
        try (InputStream in = getResourceAsStream(name.replace('.', '/') + ".class")) {
            if (in == null) {
                throw new ClassNotFoundException(name);
            }
            byte[] bytes = preparation.apply(in.readAllBytes());
            ClassFile file = ClassFile.of();
            ClassModel parsed = file.parse(bytes);
            if (!unchanged.test(name) && hasReplacedCall(parsed)) {
                bytes = file.transformClass(parsed, ClassTransform.transformingMethodBodies(this::rewrite));
            }
            return defineClass(name, bytes, 0, bytes.length);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private boolean hasReplacedCall(ClassModel parsed) {
        for (PoolEntry entry : parsed.constantPool()) {
            if (entry instanceof MemberRefEntry member && replacement(member) != null) {
                return true;
            }
        }
        return false;
    }

    private void rewrite(CodeBuilder code, CodeElement element) {
        DirectMethodHandleDesc other = element instanceof InvokeInstruction call ? replacement(call.method()) : null;
        if (other != null
                && element instanceof InvokeInstruction call
                && other.invocationType().returnType().equals(call.typeSymbol().returnType())) {
            code.invokestatic(other.owner(), other.methodName(), other.invocationType());
        } else if (element instanceof InvokeDynamicInstruction site) {
            code.invokedynamic(DynamicCallSiteDesc.of(
                    site.bootstrapMethod(),
                    site.name().stringValue(),
                    site.typeSymbol(),
                    site.bootstrapArgs().stream().map(this::rewriteReference).toArray(ConstantDesc[]::new)));
        } else {
            code.with(element);
        }
    }

    private ConstantDesc rewriteReference(ConstantDesc constant) {
        return constant instanceof DirectMethodHandleDesc method
                ? Objects.requireNonNullElse(
                        replacement(method.owner(), method.methodName(), method.lookupDescriptor()), method)
                : constant;
    }

    private @Nullable DirectMethodHandleDesc replacement(MemberRefEntry member) {
        return replacement(
                member.owner().asSymbol(),
                member.name().stringValue(),
                member.type().stringValue());
    }

    private @Nullable DirectMethodHandleDesc replacement(ClassDesc owner, String name, String descriptor) {
        return descriptor.startsWith("(")
                ? replacements.get(new Call(
                        owner, name, MethodTypeDesc.ofDescriptor(descriptor).parameterList()))
                : null;
    }
}
