// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/**
 * Installs, starts, upgrades, removes and purges the package that {@code mvn -Pdist package} made. All of it happens in an overlay over this
 * machine's own file system, which is gone with the test.
 */
@Tag("root")
class DebianPackageIT {
    private static final String LIFE =
            """
            set -eu
            mount -t tmpfs -o size=3g none "$ROOM"
            mkdir "$ROOM/upper" "$ROOM/work" "$ROOM/root"
            mount -t overlay -o "lowerdir=/,upperdir=$ROOM/upper,workdir=$ROOM/work" none "$ROOM/root"
            mount -t proc none "$ROOM/root/proc"
            mount --rbind /dev "$ROOM/root/dev"
            mkdir "$ROOM/root/package"
            dpkg-deb -R "$PACKAGE" "$ROOM/newer"
            sed -i 's/^Version: .*/&+1/' "$ROOM/newer/DEBIAN/control"
            dpkg-deb -Znone --build "$ROOM/newer" "$ROOM/root/package/newer.deb"
            cp "$PACKAGE" "$ROOM/root/package/first.deb"
            exec chroot "$ROOM/root" bash -c "$INSIDE"
            """;
    private static final String INSIDE =
            """
            set -eu
            export KEPTLOG_CLIENT_URL="http://127.0.0.1:$PORT" KEPTLOG_CLIENT_USERNAME=root KEPTLOG_CLIENT_PASSWORD=choose-one
            export KEPTLOG_ROOT_USERNAME=root KEPTLOG_ROOT_PASSWORD=choose-one SERVER_PORT="$PORT"

            # Runs what the unit runs, as its user, and a command beside it.
            with_server() {
                setpriv --reuid keptlog --regid keptlog --init-groups env $(sed -n 's/^Environment=//p' /usr/lib/systemd/system/keptlog.service) \\
                    $(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/keptlog.service) > /tmp/log 2>&1 &
                server=$!
                for i in $(seq 120); do
                    keptlog health > /dev/null 2>&1 && break
                    kill -0 $server || { cat /tmp/log; exit 1; }
                    sleep 0.5
                done
                "$@"
                kill $server
                wait $server || [ $? = 143 ]
            }

            dpkg -i /package/first.deb
            stat -c '%U %a' /var/lib/keptlog /etc/keptlog/keptlog.properties
            cd /usr/lib/keptlog
            quick='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC --enable-native-access=ALL-UNNAMED'
            # Fails unless the cache fits.
            runtime/bin/java $quick -XX:AOTMode=on -XX:AOTCache=client.aot -cp client.jar io.keptlog.cli.Commands --version
            runtime/bin/java @jvm.options -XX:AOTMode=on -XX:AOTCache=server.aot -jar app/keptlog.jar --version
            with_server keptlog stream create garden
            echo '# mine' >> /etc/keptlog/keptlog.properties
            dpkg -i /package/newer.deb
            with_server keptlog stream list
            dpkg -r keptlog
            [ ! -e /usr/bin/keptlog ] && [ -e /var/lib/keptlog/format ] && tail -n 1 /etc/keptlog/keptlog.properties
            dpkg -P keptlog
            [ -e /var/lib/keptlog/format ] && [ ! -e /etc/keptlog ] && echo purged
            """;

    @TempDir
    Path room;

    private static Optional<Path> builtPackage() throws IOException {
        try (Stream<Path> files = Files.list(Path.of("target"))) {
            return files.filter(file -> file.toString().endsWith(".deb")).findFirst();
        }
    }

    static boolean packageIsBuilt() throws IOException {
        return builtPackage().isPresent();
    }

    @Test
    @EnabledIf(value = "packageIsBuilt", disabledReason = "needs the package that mvn -Pdist package makes")
    void aPackageKeepsItsDataEvenWhenItIsPurged() throws IOException {
        assumeTrue(Shell.isRoot(), "needs root");
        assumeTrue(Shell.has("dpkg-deb") && Shell.has("adduser"), "needs Debian");
        var life = new ProcessBuilder("unshare", "--mount", "--pid", "--fork", "--kill-child", "bash", "-c", LIFE);
        life.environment()
                .put("PACKAGE", builtPackage().orElseThrow().toAbsolutePath().toString());
        life.environment().put("ROOM", room.toString());
        life.environment().put("INSIDE", INSIDE);
        life.environment().put("PORT", Integer.toString(FreePorts.next()));
        Shell.Outcome outcome = Shell.tryRun(life);
        assertThat(outcome.output())
                .containsSubsequence(
                        "keptlog 750",
                        "root 640",
                        "keptlog 0.",
                        "keptlog 0.",
                        "Created stream garden",
                        "garden",
                        "# mine",
                        "are kept in /var/lib/keptlog",
                        "purged");
        assertThat(outcome.exitCode()).isZero();
    }
}
