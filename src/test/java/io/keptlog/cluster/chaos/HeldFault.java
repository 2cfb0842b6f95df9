// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.chaos.ChaosCluster.Part;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.LoopDisk;
import java.io.IOException;
import java.io.UncheckedIOException;

/**
 * A fault that a shell keeps up until its input closes. So the fault also ends if the test is killed, and no disk stays
 * frozen.
 */
final class HeldFault implements AutoCloseable {
    private static final String UNTIL_CLOSED = "; echo; read -r || true";

    private final Process shell;
    private final Thread atExit = new Thread(this::lift);

    /** @param script prints a line when the fault is in place */
    private HeldFault(String script, String cure, Object target) {
        String guarded = "trap '' PIPE; trap '" + cure + "' EXIT; " + script;
        try {
            shell = new ProcessBuilder("setsid", "--wait", "bash", "-ec", guarded, target.toString())
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start();
            Runtime.getRuntime().addShutdownHook(atExit);
            Await.until(script, Nodes.PATIENCE, () -> {
                assertThat(shell.isAlive()).as(script).isTrue();
                return shell.getInputStream().available() > 0;
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Every write waits. */
    static HeldFault frozen(LoopDisk disk) {
        return new HeldFault(
                "mountpoint -q \"$0\"; fsfreeze -f \"$0\"" + UNTIL_CLOSED,
                "mountpoint -q \"$0\" && fsfreeze -u \"$0\"",
                disk.mountPoint());
    }

    static HeldFault suspended(Part part) {
        return new HeldFault("kill -STOP $0" + UNTIL_CLOSED, "kill -CONT $0", part.pid());
    }

    /** The process runs for 5 of every 200 ms, as under a small quota. A read that times out has a status above 128. */
    static HeldFault starved(Part part) {
        return new HeldFault(
                "rest() { read -r -t $1 || [ $? -gt 128 ]; }; echo; while kill -STOP $0 && rest 0.195 && kill -CONT $0 && rest 0.005; do :; done",
                "kill -CONT $0",
                part.pid());
    }

    /** Stops the reader of the process's output, and fills the pipe between them to its last byte. */
    static HeldFault blockedLog(Part part) {
        return new HeldFault(
                "kill -STOP $0; until grep -q stopped /proc/$0/status; do sleep 0.01; done;"
                        + " yes 2> /dev/null | LC_ALL=C dd of=/proc/$0/fd/0 oflag=nonblock bs=1 count=2M 2>&1 | grep -q 'temporarily unavailable'"
                        + UNTIL_CLOSED,
                "kill -CONT $0",
                part.logReader());
    }

    private void lift() {
        try {
            shell.getOutputStream().close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        lift();
        Await.until("the fault is lifted", Nodes.PATIENCE, () -> !shell.isAlive());
        Runtime.getRuntime().removeShutdownHook(atExit);
    }
}
