// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassFile.ClassHierarchyResolverOption;
import java.lang.classfile.ClassFile.StackMapsOption;
import java.lang.classfile.ClassFileVersion;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.MethodModel;
import java.lang.classfile.MethodTransform;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.jar.Attributes;
import java.util.jar.JarInputStream;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/**
 * Writes a plain jar with only the classes that clients of a server need. The JVM opens it much faster than the whole jar with its 200
 * libraries, and can keep its classes in an ahead-of-time cache, see {@code CommandTraining}. FILE.commands tells the launchers which commands
 * it can run, one on each line.
 */
@Command(name = "client-jar", hidden = true, description = "Writes a jar for the commands that only send requests.")
final class ClientJarCommand implements Callable<Integer> {
    private static final String CLASSES = "BOOT-INF/classes/";
    private static final Pattern LIBRARY = Pattern.compile(
            "BOOT-INF/lib/(picocli|commons-io|httpcore5-5|jackson-annotations|jackson-core-3|jackson-databind-3|jspecify|progressbar|jline-terminal).*\\.jar");
    private static final int MAJOR_VERSION_POSITION = 7;

    @Parameters(paramLabel = "FILE")
    private Path target = Path.of("");

    private final Set<String> written = new HashSet<>();

    @Override
    public Integer call() throws IOException {
        try (var in = new JarInputStream(Files.newInputStream(Path.of(System.getProperty("java.class.path"))))) {
            var manifest = new Manifest();
            manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
            manifest.getMainAttributes()
                    .put(
                            Attributes.Name.IMPLEMENTATION_VERSION,
                            in.getManifest().getMainAttributes().getValue(Attributes.Name.IMPLEMENTATION_VERSION));
            try (var out = new JarOutputStream(Files.newOutputStream(target), manifest)) {
                for (ZipEntry entry = in.getNextEntry(); entry != null; entry = in.getNextEntry()) {
                    String name = entry.getName();
                    if (name.startsWith(CLASSES)) {
                        copy(name.substring(CLASSES.length()), in, out);
                    } else if (LIBRARY.matcher(name).matches()) {
                        copyAll(new ZipInputStream(in), out);
                    }
                }
            }
        }
        Files.write(target.resolveSibling(target.getFileName() + ".commands"), Commands.CLIENT_WORDS);
        return 0;
    }

    private void copyAll(ZipInputStream library, JarOutputStream out) throws IOException {
        for (ZipEntry entry = library.getNextEntry(); entry != null; entry = library.getNextEntry()) {
            copy(entry.getName(), library, out);
        }
    }

    private void copy(String name, InputStream in, JarOutputStream out) throws IOException {
        if (name.endsWith("/")
                || name.startsWith("META-INF/")
                || name.equals("module-info.class")
                || !written.add(name)) {
            return;
        }
        out.putNextEntry(new ZipEntry(name));
        byte[] bytes = in.readAllBytes();
        out.write(name.endsWith(".class") ? current(bytes) : bytes);
        out.closeEntry();
    }

    /** Picocli is compiled for Java 5. The cache only takes classes with stack maps, which came with Java 6. */
    private static byte[] current(byte[] bytes) {
        if (bytes[MAJOR_VERSION_POSITION] >= ClassFile.JAVA_6_VERSION) {
            return bytes;
        }
        ClassFile format = ClassFile.of(
                StackMapsOption.GENERATE_STACK_MAPS,
                ClassHierarchyResolverOption.of(
                        ClassHierarchyResolver.ofClassLoading(ClientJarCommand.class.getClassLoader())));
        return format.transformClass(format.parse(bytes), (to, element) -> {
            switch (element) {
                case ClassFileVersion old -> to.withVersion(ClassFile.JAVA_8_VERSION, 0);
                case MethodModel method ->
                    to.transformMethod(method, MethodTransform.transformingCode(CodeTransform.ACCEPT_ALL));
                default -> to.with(element);
            }
        });
    }
}
