// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import java.nio.file.Path;

/**
 * What a JVM keeps alive, after a full collection.
 *
 * @param histogram by class, the largest first
 */
public record LiveHeap(long bytes, String histogram) {
    public static LiveHeap of(ServerProcess server) {
        String jcmd = Path.of(ServerProcess.java()).resolveSibling("jcmd").toString();
        String histogram = Shell.run(
                        jcmd,
                        "-J-XX:TieredStopAtLevel=1",
                        "-J-XX:+UseSerialGC",
                        Long.toString(server.pid()),
                        "GC.class_histogram")
                .strip();
        // The serial collector leaves some garbage in place, as fillers.
        long bytes = histogram
                .lines()
                .map(line -> line.strip().split(" +"))
                .filter(fields -> fields.length > 3 && fields[0].matches("\\d+:") && !fields[3].contains("Filler"))
                .mapToLong(fields -> Long.parseLong(fields[2]))
                .sum();
        return new LiveHeap(bytes, String.join("\n", histogram.lines().limit(25).toList()));
    }
}
