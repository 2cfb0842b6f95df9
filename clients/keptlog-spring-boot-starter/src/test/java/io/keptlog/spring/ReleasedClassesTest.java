// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;

import japicmp.cmp.JApiCmpArchive;
import japicmp.cmp.JarArchiveComparator;
import japicmp.cmp.JarArchiveComparatorOptions;
import japicmp.config.Options;
import japicmp.model.JApiClass;
import japicmp.output.stdout.StdoutOutputGenerator;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javassist.CtClass;
import javassist.CtMethod;
import javassist.bytecode.AnnotationDefaultAttribute;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Programs that use the latest release of the client or the starter still link and compile. The README of the releases says how a release records its classes. */
class ReleasedClassesTest {
    private static final Path RELEASES = Path.of("../../src/test/resources/releases");
    private static final String JAR = "public-classes.jar";

    /** japicmp's report on each class with an incompatible change; empty if there is none. */
    private static String breaks(Path released, Path current) {
        List<JApiClass> classes = new ArrayList<>(new JarArchiveComparator(new JarArchiveComparatorOptions())
                .compare(
                        new JApiCmpArchive(released.toFile(), "released"),
                        new JApiCmpArchive(current.toFile(), "current")));
        assertThat(classes).isNotEmpty();
        classes.removeIf(type -> type.isBinaryCompatible() && stillCompiles(type));
        Options options = Options.newDefault();
        options.setOutputOnlyModifications(true);
        return classes.isEmpty() ? "" : new StdoutOutputGenerator(options, classes).generate();
    }

    /** japicmp takes an annotation's new attribute for an abstract method, even if it has a default. */
    private static boolean stillCompiles(JApiClass type) {
        if (type.getOldClass().filter(CtClass::isAnnotation).isEmpty()) {
            return type.isSourceCompatible();
        }
        return type.getMethods().stream()
                .allMatch(attribute -> isRequired(attribute.getOldMethod()) || !isRequired(attribute.getNewMethod()));
    }

    private static boolean isRequired(Optional<CtMethod> attribute) {
        return attribute.isPresent()
                && attribute.get().getMethodInfo2().getAttribute(AnnotationDefaultAttribute.tag) == null;
    }

    @Test
    void nothingThatTheLatestReleaseOfferedIsGone() throws IOException {
        Path current = PublicClasses.write(Path.of("target", JAR), method -> true);

        assertThat(breaks(RELEASES.resolve(JAR), current)).isEmpty();
    }

    @Test
    void aRemovedMethodIsFoundInEitherLibrary(@TempDir Path directory) throws IOException {
        Path current = PublicClasses.write(
                directory.resolve(JAR), method -> !method.equals("withDeliverAt") && !method.equals("sendAfterCommit"));

        assertThat(breaks(RELEASES.resolve(JAR), current))
                .contains("REMOVED METHOD", "withDeliverAt", "sendAfterCommit");
    }
}
