// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.Tarball;
import io.keptlog.system.harness.TestIssuer;
import io.keptlog.system.harness.TestTokens;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Every command does real work through the launcher of the tar.gz and the Debian package, with their Java runtime. */
class PackagedCommandsIT {
    /** @param shows a part of the output */
    private record Case(String command, String script, String shows) {}

    /** In this order, in one shell. */
    private static final List<Case> BESIDE_A_SERVER = List.of(
            new Case("health", "keptlog health && echo healthy", "healthy"),
            new Case("stream", "keptlog stream create shop", "Created stream shop"),
            new Case("topic", "keptlog topic create shop orders --durability persisted", "persisted"),
            new Case("produce", "printf 'apples\\npears\\n' | keptlog produce shop orders", "2 messages stored"),
            new Case("tail", "keptlog tail shop orders --no-follow", "pears"),
            new Case("consume", "keptlog consume shop orders --consumer anna --count 1", "apples"),
            new Case("offset", "keptlog offset set shop orders last --consumer anna -o json", "\"stored_offset\":1"),
            new Case("work", "keptlog work shop orders --group billing --until-empty -- tr a-z A-Z", "PEARS"),
            new Case(
                    "job",
                    "keptlog job $(keptlog group jobs shop orders billing --state done -o json"
                            + " | grep -om1 '\"message_id\":\"[^\"]*' | sed -n '1s/.*\"//p')",
                    "Group billing of shop/orders"),
            new Case("group", "keptlog group list shop", "billing"),
            new Case("status", "keptlog group pause shop orders billing && keptlog status", "paused"),
            new Case("cluster", "keptlog cluster status --wait || test $? = 1", "is a single node"),
            new Case("inbox", "keptlog inbox create shop orders github", "/inboxes/kpin_"),
            new Case(
                    "schedule",
                    "keptlog schedule set shop orders leap --cron '0 0 29 2 *' --payload go",
                    "-02-29T00:00:00Z"),
            new Case("queue", "keptlog queue create shop mails", "/mails"),
            new Case(
                    "sns",
                    "keptlog sns create shop news && echo hello | keptlog sns publish shop news -",
                    "Published message"),
            new Case("apply", "echo 'streams: {bakery: {}}' | keptlog apply -", "create stream bakery"),
            new Case("export", "keptlog export", "bakery"),
            new Case("explain", "keptlog explain shop orders", "power loss"),
            new Case("user", "keptlog user list", "root"),
            new Case("token", "keptlog token create laptop > token && keptlog token list", "laptop"),
            new Case("access-key", "keptlog access-key create shop web", "AWS_SECRET_ACCESS_KEY="),
            new Case("signing-key", "keptlog signing-key rotate", "Rotated"),
            new Case(
                    "login",
                    "echo 'users: {operators: {identities: [{issuer: company, claims: {sub: ann}}]}}' | keptlog apply -"
                            + " && (unset KEPTLOG_ROOT_PASSWORD; keptlog login && keptlog user show me)",
                    "User operators"),
            new Case("logout", "keptlog logout", "Logged out"),
            new Case("profile", "keptlog profile create local --url $KEPTLOG_CLIENT_URL --token-file token", "local"),
            new Case("recovery", "keptlog recovery list -o json", "[]"),
            new Case("completion", "keptlog completion bash", "complete "),
            new Case("complete", "keptlog complete -- tail sh", "shop"),
            new Case("bench", "keptlog bench --warm-up 0 --duration 1", "p99"));

    private static final List<Case> WITHOUT_A_SERVER = List.of(
            new Case(
                    "backup", "keptlog archive init $ARCHIVE && keptlog backup --data-dir data --to $ARCHIVE", "ommit"),
            new Case("archive", "keptlog archive verify $ARCHIVE && echo intact", "intact"),
            new Case("restore", "keptlog restore --from $ARCHIVE --data-dir copy && ls copy", "streams"),
            new Case("verify", "keptlog verify --data-dir copy", "partition"),
            new Case("dump", "keptlog dump --messages copy/$SEGMENT", "payload=cGVhcnM="),
            new Case(
                    "repair",
                    "printf X | dd of=data/$SEGMENT bs=1 conv=notrunc seek=$(grep -abo apples data/$SEGMENT | cut -d: -f1)"
                            + " && keptlog repair --data-dir data --partition shop/orders/0 --cut",
                    "quarantine"),
            new Case("reset-password", "keptlog reset-password root --data-dir copy", "root"),
            new Case("dev", """
                    KEPTLOG_DATA_DIR=data KEPTLOG_CLUSTER_NODES=wrong keptlog dev --port 0 > dev.out 2>&1 &
                    until grep -qs 'console is at' dev.out; do kill -0 $! || { cat dev.out; exit 1; }; sleep 0.2; done
                    (eval "$(grep ^export dev.out)"; keptlog queue create "$KEPTLOG_CLIENT_STREAM" jobs)
                    kill $!
                    wait $! || [ $? = 143 ]""", "/000000000000/jobs"),
            // The servers of this command and the next would not start if they read the real server's settings.
            new Case("drill", """
                    echo keptlog.flush-age=wrong > application.properties
                    SPRING_CONFIG_IMPORT=file:application.properties keptlog drill --directory . --kills 1 --seconds 1""", "acknowledged"),
            new Case("dev-cluster", """
                    keptlog dev-cluster --bookies=2 --brokers=1 --port=0 > cluster.out 2>&1 &
                    until grep -s 'is ready' cluster.out; do kill -0 $! || { cat cluster.out; exit 1; }; sleep 0.2; done""", "dev-cluster is ready"));

    /** Hidden commands: dev-cluster starts the first three, and the last one has made the package's small jar. */
    private static final Set<String> INDIRECT = Set.of("dev-zookeeper", "dev-bookie", "dev-autorecovery", "client-jar");

    @SuppressWarnings("InlineFormatString")
    private static final String SCRIPT = """
            set -eu -o pipefail
            ARCHIVE=file://$PWD/archive SEGMENT=streams/0/topics/0/partitions/0/00000000000000000000.log
            keptlog --keptlog.data-dir=data --keptlog.write-timeout=30s > server.out 2>&1 &
            until grep -qs Ready: server.out; do kill -0 $! || { cat server.out; exit 1; }; sleep 0.2; done
            %s
            kill $!
            wait $! || [ $? = 143 ]
            %s
            """;

    @AutoClose
    private final TestIssuer issuer = new TestIssuer();

    @Test
    void everyCommandHasACase() {
        assertThat(Stream.concat(all().map(Case::command), INDIRECT.stream()))
                .containsExactlyInAnyOrderElementsOf(
                        Commands.commands().getSubcommands().keySet());
    }

    @Test
    @Tag("long")
    void everyCommandDoesItsWork(@TempDir Path directory) throws IOException {
        int port = FreePorts.next();
        var environment = new HashMap<>(ServerProcess.ROOT);
        environment.put("PATH", Tarball.launcher().getParent() + ":" + System.getenv("PATH"));
        environment.put("SERVER_PORT", Integer.toString(port));
        environment.put("KEPTLOG_CLIENT_URL", "http://127.0.0.1:" + port);
        environment.put("KEPTLOG_ISSUERS_COMPANY_URL", issuer.url());
        environment.put("KEPTLOG_ISSUERS_COMPANY_AUDIENCE", TestTokens.AUDIENCE);
        environment.put("KEPTLOG_ISSUERS_COMPANY_CONSOLE_CLIENT_ID", "console");
        environment.put("KEPTLOG_SQS_MASTER_SECRET", "a-made-up-master-secret-for-this-test");
        environment.put("JAVA_OPTS", "-XX:TieredStopAtLevel=1");

        Shell.Outcome outcome = PastedCommands.run(
                SCRIPT.formatted(script(BESIDE_A_SERVER), script(WITHOUT_A_SERVER)), directory, port, environment);

        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
        assertThat(all())
                .allSatisfy(one -> assertThat(
                                outcome.output().split(title(one), -1)[1].split("#case ", -1)[0])
                        .as(one.command())
                        .contains(one.shows()));
    }

    private static Stream<Case> all() {
        return Stream.concat(BESIDE_A_SERVER.stream(), WITHOUT_A_SERVER.stream());
    }

    private static String title(Case one) {
        return "#case " + one.command() + ":";
    }

    private static String script(List<Case> cases) {
        return cases.stream()
                .map(one -> "echo '" + title(one) + "'\n{ " + one.script() + "\n} || exit 1")
                .collect(Collectors.joining("\n"));
    }
}
