// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.tasks.Jobs;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/**
 * Makes one application of the guides' Java, and runs it. A block that begins with an annotation or a record declares
 * types. Any other block has statements, which get the bean {@code jobs}.
 */
class GuidesTest extends WithServer {
    private static final List<String> GUIDES = List.of(
            "spring.md",
            "job-status.md",
            "failed-jobs.md",
            "later.md",
            "unique-jobs.md",
            "batches.md",
            "recurring.md",
            "pacing.md",
            "hooks.md",
            "admin-page.md",
            "testing-tasks.md");
    private static final Pattern BLOCK = Pattern.compile("(?ms)^```java\n(.*?)^```");
    private static final Pattern BEAN = Pattern.compile("@(?:Service|Component|Configuration)\nclass (\\w+)");
    private static final String IMPORTS = """
            package guides;

            import static org.assertj.core.api.Assertions.assertThat;

            import io.keptlog.client.*;
            import io.keptlog.client.tasks.*;
            import io.keptlog.spring.*;
            import io.keptlog.spring.test.*;
            import java.io.*;
            import java.time.*;
            import java.util.*;
            import org.aspectj.lang.*;
            import org.aspectj.lang.annotation.*;
            import org.junit.jupiter.api.Test;
            import org.springframework.beans.factory.annotation.Autowired;
            import org.springframework.boot.test.context.SpringBootTest;
            import org.springframework.context.annotation.*;
            import org.springframework.stereotype.*;
            """;

    @TempDir
    Path directory;

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void theJavaOfTheGuidesRuns(CapturedOutput output) throws Exception {
        String source = source();
        Path file = Files.writeString(directory.resolve("Guides.java"), source);
        String[] arguments = {"-proc:none", "-parameters", "-d", directory.toString(), file.toString()};
        int exitCode = ToolProvider.getSystemJavaCompiler().run(null, null, null, arguments);
        assertThat(exitCode).as(output::getErr).isZero();

        URL[] classes = {directory.toUri().toURL()};
        try (var loader = new URLClassLoader(classes, getClass().getClassLoader())) {
            ApplicationContextRunner application = application()
                    .withClassLoader(loader)
                    .withConfiguration(AutoConfigurations.of(AopAutoConfiguration.class))
                    .withPropertyValues("keptlog.client.stream=guides");
            for (var beans = BEAN.matcher(source); beans.find(); ) {
                application = application.withBean(loader.loadClass("guides." + beans.group(1)));
            }
            var statements = loader.loadClass("guides.Guides").getMethod("run", Jobs.class);
            application.run(context -> statements.invoke(null, context.getBean(Jobs.class)));
        }

        assertThat(output.getOut())
                .contains("DONE null", "SCHEDULED", "Running Render[customer=acme, pages=3]")
                .contains("Report[customer=globex, pages=2]] 5");
    }

    private static String source() throws IOException {
        var types = new StringBuilder();
        var statements = new StringBuilder();
        for (String guide : GUIDES) {
            for (var blocks = BLOCK.matcher(Files.readString(Path.of("../../docs", guide))); blocks.find(); ) {
                String code = blocks.group(1);
                if (code.startsWith("@") || code.startsWith("record ")) {
                    types.append(code);
                } else if (!code.startsWith("package ")) { // checks/starter.py runs the whole first program.
                    statements.append("{\n").append(code).append("}\n");
                }
            }
        }
        return IMPORTS + types + "public class Guides { public static void run(Jobs jobs) {\n" + statements + "} }";
    }
}
