// SPDX-License-Identifier: Apache-2.0
import io.keptlog.Keptlog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.springframework.boot.SpringApplicationAotProcessor;
import org.springframework.context.aot.AbstractAotProcessor.Settings;

/**
 * A step of {@code mvn package}: generates the bean definitions of a single node and compiles them into target/classes. Spring's own goal,
 * process-aot, does the same, but only when Maven itself runs on Java 25.
 */
class BeanDefinitions {
    static void main() throws IOException {
        Path work = Path.of("target", "spring-aot");
        Path classes = Path.of("target", "classes");
        Settings settings = Settings.builder()
                .sourceOutput(work.resolve("sources"))
                .resourceOutput(work.resolve("resources"))
                .classOutput(work.resolve("classes"))
                .groupId("io.keptlog")
                .artifactId("keptlog")
                .build();
        new SpringApplicationAotProcessor(Keptlog.class, settings, new String[] {"--logging.level.root=warn"}).process();

        Path compiled = Files.createDirectories(settings.getClassOutput());
        // The sources name the proxies, which are generated as classes.
        copyChanged(compiled, classes);
        try (Stream<Path> sources = Files.walk(settings.getSourceOutput())) {
            String[] arguments = Stream.concat(
                            Stream.of("-proc:none", "-nowarn", "-XDsuppressNotes", "-d", compiled.toString()),
                            sources.filter(Files::isRegularFile).map(Path::toString))
                    .toArray(String[]::new);
            int code = ToolProvider.getSystemJavaCompiler().run(null, null, null, arguments);
            copyChanged(compiled, classes);
            System.exit(code);
        }
    }

    /** Maven compiles all tests again when a class has a new date. */
    private static void copyChanged(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                Path copy = to.resolve(from.relativize(file));
                if (!Files.exists(copy) || Files.mismatch(file, copy) >= 0) {
                    Files.createDirectories(copy.getParent());
                    Files.copy(file, copy, StandardCopyOption.REPLACE_EXISTING);
                }
            }
        }
    }
}
