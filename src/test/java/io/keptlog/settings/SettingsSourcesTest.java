// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.keptlog.domain.KeptlogException;
import io.keptlog.lifecycle.StartFailure;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.bootstrap.DefaultBootstrapContext;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.support.EnvironmentPostProcessorApplicationListener;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.mock.env.MockEnvironment;

/** Settings mean what people typed, wherever they put them and however they saved them, or they stop the start. */
class SettingsSourcesTest {
    private static final String ROOT_IN_YAML = "keptlog:\n  root-username: root\n  root-password: ";
    private static final String ROOT_IN_PROPERTIES = "keptlog.root-username=root\nkeptlog.root-password=";

    @TempDir
    Path directory;

    private final Map<String, Object> variables = new HashMap<>();
    private Path home;

    @BeforeEach
    void placeTheJar() throws IOException {
        home = Files.createDirectory(directory.resolve("a b,c;[d]%41"));
        variables.put("IO_KEPTLOG_JAR", home.resolve("keptlog.jar").toString());
    }

    /** The first steps of a start. */
    private StandardEnvironment start() {
        var environment = new StandardEnvironment();
        String name = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
        environment.getPropertySources().replace(name, new SystemEnvironmentPropertySource(name, variables));
        ConfigurationPropertySources.attach(environment);
        var event = new ApplicationEnvironmentPreparedEvent(
                new DefaultBootstrapContext(), new SpringApplication(), new String[0], environment);
        new EnvironmentPostProcessorApplicationListener().onApplicationEvent(event);
        new StartupChecks().onApplicationEvent(event);
        return environment;
    }

    private KeptlogProperties settings() {
        return Binder.get(start()).bindOrCreate("keptlog", KeptlogProperties.class);
    }

    private Path named(String file, String text) throws IOException {
        Path path = Files.writeString(directory.resolve(file), text);
        variables.put("SPRING_CONFIG_ADDITIONAL_LOCATION", "file:" + path);
        return path;
    }

    private Path withData(String name) throws IOException {
        Path data = Files.createDirectory(directory.resolve(name));
        Files.writeString(data.resolve("format"), "1\n");
        return data;
    }

    @Test
    void aFileBesideTheJarIsReadAndEverythingElseWinsOverIt() throws IOException {
        Path beside = Files.writeString(
                home.resolve("application.yaml"),
                "server.port: 3001\nkeptlog: {flush-age: 2s, write-timeout: 2s, retention-interval: 2s}");
        Path other = named("other.properties", "keptlog.write-timeout=3s");
        variables.put("KEPTLOG_RETENTION_INTERVAL", "4s");

        assertThat(settings())
                .extracting(
                        KeptlogProperties::flushAge,
                        KeptlogProperties::writeTimeout,
                        KeptlogProperties::retentionInterval)
                .containsExactly(Duration.ofSeconds(2), Duration.ofSeconds(3), Duration.ofSeconds(4));
        assertThat(start().getProperty("server.port")).isEqualTo("3001");
        assertThat(SettingsSources.files(start())).containsExactly(other.toString(), beside.toString());
    }

    @ParameterizedTest
    @CsvSource({"UTF-8,false", "UTF-8,true", "UTF-16LE,true", "UTF-16BE,true", "UTF-32LE,true"})
    void filesAreReadInEveryEncodingOfUnicodeAndWithCrLf(String charset, boolean mark) throws IOException {
        for (var file : Map.of("s.yaml", ROOT_IN_YAML, "s.properties", ROOT_IN_PROPERTIES)
                .entrySet()) {
            String text = (mark ? "\uFEFF" : "") + file.getValue() + "gehäim-pass-1\n";
            Files.writeString(named(file.getKey(), ""), text.replace("\n", "\r\n"), Charset.forName(charset));
            assertThat(settings().rootPassword()).isEqualTo("gehäim-pass-1");
        }
    }

    private List<String> warningsOfAStart() {
        var logger = (Logger) LoggerFactory.getLogger("io.keptlog");
        var lines = new ListAppender<ILoggingEvent>();
        lines.start();
        logger.addAppender(lines);
        try {
            start();
        } finally {
            logger.detachAppender(lines);
        }
        return lines.list.stream()
                .filter(line -> line.getLevel() == Level.WARN)
                .map(ILoggingEvent::getFormattedMessage)
                .toList();
    }

    @Test
    void anEmptyValueLeavesTheDefaultButNotInSilence() throws IOException {
        variables.put("KEPTLOG_ALLOWED_ORIGINS", "");
        named("s.yaml", "keptlog:\n  flush-age:\n");

        assertThat(warningsOfAStart()).singleElement().asString().contains("empty", "keptlog.flush-age", "1s");
    }

    @Test
    void anEmptyDataDirectoryIsRefused() {
        assumeFalse(Files.exists(Path.of("data")));
        variables.put("KEPTLOG_DATA_DIR", "");
        assertThatThrownBy(this::start).hasMessageContaining("keptlog.data-dir is empty");
    }

    @ParameterizedTest
    @ValueSource(strings = {"${NO_SUCH_VARIABLE}", "$HOME", "$(VOLUME)", "%APPDATA%", "{{ data_dir }}"})
    void aVariableThatNobodyReplacedIsRefusedUnlessItsDirectoryHasData(String name) throws IOException {
        named("s.properties", "keptlog.data-dir=" + directory.resolve(name));
        assertThatThrownBy(this::start).hasMessageContainingAll("variable", name);

        Path inUse = withData(name);
        assertThat(settings().dataDir()).isEqualTo(inUse);
    }

    @ParameterizedTest
    @ValueSource(strings = {"keptlog.data-dir", "keptlog.cluster.journal-dir"})
    void aDirectoryInMemoryIsRefusedUnlessItIsAllowed(String setting) throws IOException {
        Path memory = Path.of("/dev/shm");
        assumeTrue(
                Files.isDirectory(memory) && Files.getFileStore(memory).type().equals("tmpfs"));
        var environment = new MockEnvironment().withProperty(setting, memory + "/not/created/yet");

        assertThatThrownBy(() -> DataDirectoryCheck.check(environment))
                .hasMessageContainingAll(setting, "tmpfs", "keptlog.allow-volatile-disk=true");
        assertThatNoException()
                .isThrownBy(() ->
                        DataDirectoryCheck.check(environment.withProperty("keptlog.allow-volatile-disk", "true")));
    }

    @ParameterizedTest
    @ValueSource(strings = {"application.YAML", "Application.yml", "application.properties.txt", "keptlog.yaml"})
    void aMisnamedFileIsRefusedIfItHasSettings(String name) throws IOException {
        Path file = Files.writeString(home.resolve(name), "streams:\n  keptlog: {}\n");
        assumeFalse(Files.exists(home.resolve("application.yaml")) || Files.exists(home.resolve("application.yml")));
        assertThat(warningsOfAStart()).isEmpty();

        Files.writeString(file, "# Backups\nkeptlog:\n  archive.url: s3://backups", UTF_16);
        assertThatThrownBy(this::start).hasMessageContainingAll(file.toString(), "application.yaml");
    }

    /** Web pages and chats turn spaces into no-break spaces. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "keptlog:\n  data-dir:/srv/secret",
                "server:\n  address:\u00a0secret",
                "# Backups\nkeptlog.archive.url:s3://secret",
                "server:\n\u00a0\u00a0address: secret"
            })
    void aLineThatYamlTakesForSomethingElseIsRefusedWithoutItsValue(String yaml) throws IOException {
        Path file = named("s.yaml", yaml);
        assertThatThrownBy(this::start)
                .hasMessageContainingAll("file=" + file + " line=2", "space")
                .hasMessageNotContaining("secret");
    }

    @Test
    void aNamedFileWithAnEndingInCapitalsIsRefusedWithThatCause() throws IOException {
        named("s.YAML", "");
        assumeFalse(Files.exists(directory.resolve("s.yaml")));
        assertThat(StartFailure.describe(catchThrowable(this::start)))
                .get()
                .asString()
                .contains("lower case");
    }

    @Test
    void aFileThatIsReadGetsNoWarning() throws IOException {
        Files.writeString(home.resolve("application.yaml"), "");
        Files.createSymbolicLink(home.resolve("keptlog.yaml"), named("s.yaml", ""));
        assertThat(warningsOfAStart()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"ISO-8859-1", "UTF-16LE"})
    void anEncodingIsNotGuessed(Charset charset) throws IOException {
        Files.writeString(named("s.properties", ""), ROOT_IN_PROPERTIES + "gehäim", charset);
        assertThatThrownBy(this::start).hasMessageContainingAll("s.properties", "Save it as UTF-8");
        Files.writeString(named("s.yaml", ""), ROOT_IN_YAML + "gehäim", charset);
        assertThatThrownBy(this::start).hasMessageContainingAll("s.yaml", "Save it as UTF-8");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"01234567012", "0x1F2E", "1_000", "1e10", "12:30:45", "1.10", "+123", "off", "True", ".inf"})
    void aTextInYamlIsNeitherANumberNorABoolean(String typed) throws IOException {
        named("s.yaml", ROOT_IN_YAML + typed + "\n  cluster.broker-name: ${mine}\nmine: " + typed);
        assertThat(settings().rootPassword()).isEqualTo(typed);
        assertThat(settings().cluster().brokerName()).isEqualTo(typed);
    }

    @Test
    void numbersInYamlAreDecimal() throws IOException {
        named(
                "s.yaml",
                "keptlog: {max-groups-per-topic: 0500, max-request-body: 1_000_000, cluster.enforce-min-racks: yes}");
        assertThat(settings().maxGroupsPerTopic()).isEqualTo(500);
        assertThat(settings().maxRequestBody().toBytes()).isEqualTo(1_000_000);
        assertThat(settings().cluster().enforceMinRacks()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"*hidden", "!hidden", "@hidden", "{hidden}", "[hidden]", "hidden: x", "\"hidden", "%hidden"})
    void aPasswordThatYamlCannotReadIsRefusedWithoutShowingIt(String typed) throws IOException {
        named("s.yaml", ROOT_IN_YAML + typed);
        assertThatThrownBy(this::start)
                .isInstanceOf(KeptlogException.class)
                .hasMessageContainingAll("s.yaml", "single quotes")
                .hasMessageNotContaining("hidden");
    }

    @ParameterizedTest
    @ValueSource(strings = {"hidden\\ ", "hidden\\secret$1", "hidden\\\\\\user"})
    void anAmbiguousBackslashInPropertiesIsRefusedWithoutShowingIt(String typed) throws IOException {
        named("s.properties", ROOT_IN_PROPERTIES + typed + "\n");
        assertThatThrownBy(this::start)
                .hasMessageContaining("backslash in line 2")
                .hasMessageNotContaining("hidden");
    }

    @ParameterizedTest
    @CsvSource({"'word \t',word", "a\\\\b\\u00e4\\=,a\\bä="})
    void propertiesLoseInvisibleBlanksAndKeepTheirEscapes(String typed, String meant) throws IOException {
        named("s.properties", ROOT_IN_PROPERTIES + typed + "\n");
        assertThat(settings().rootPassword()).isEqualTo(meant);
    }

    @ParameterizedTest
    @ValueSource(strings = {"\"/srv/log\"", "~/log"})
    void aPathThatWasMeantForAShellIsRefused(String path) throws IOException {
        named("s.properties", "keptlog.data-dir=" + path);
        assertThatThrownBy(this::start).hasMessageContainingAll(path, "without quotes");
    }

    @Test
    void variablesLoseWhatAFileAddedToThem() {
        variables.putAll(Map.of(
                "KEPTLOG_ROOT_USERNAME",
                "root\r",
                "KEPTLOG_ROOT_PASSWORD",
                "\uFEFFword\r\n",
                "KEPTLOG_FLUSH_AGE",
                "2s\n"));
        assertThat(settings())
                .extracting(
                        KeptlogProperties::rootUsername, KeptlogProperties::rootPassword, KeptlogProperties::flushAge)
                .containsExactly("root", "word", Duration.ofSeconds(2));
    }

    @Test
    void secretFilesAreDecoded() throws IOException {
        Path secrets = Files.createDirectory(directory.resolve("secrets"));
        Files.writeString(secrets.resolve("keptlog.root-username"), "\uFEFFroot\n\n");
        Files.writeString(secrets.resolve("keptlog.root-password"), "gehäim\r\n", UTF_16);
        Files.write(secrets.resolve("keystore.p12"), new byte[] {0x30, -126, 0});
        variables.put("SPRING_CONFIG_IMPORT", "configtree:" + secrets + "/");
        assertThat(settings())
                .extracting(KeptlogProperties::rootUsername, KeptlogProperties::rootPassword)
                .containsExactly("root", "gehäim");

        Files.writeString(secrets.resolve("keptlog.root-password"), "gehäim", ISO_8859_1);
        assertThatThrownBy(this::settings).hasStackTraceContaining("Save it as UTF-8");
    }

    @ParameterizedTest
    @ValueSource(strings = {"KEPTLOG", "KEPTLOG_HEADLESS", "KEPTLOG_CLUSTER_PEER", "SERVER"})
    void theLinksOfAnyKubernetesServiceAreNoSettingsButMistakesStillAre(String service) {
        variables.putAll(Map.of(
                service + "_SERVICE_HOST", "10.96.0.7",
                service + "_SERVICE_PORT", "80",
                service + "_SERVICE_PORT_HTTP_ALT", "80",
                service + "_PORT", "tcp://10.96.0.7:80",
                service + "_PORT_80_TCP", "tcp://10.96.0.7:80",
                service + "_PORT_53_UDP_PROTO", "udp",
                service + "_PORT_80_TCP_PORT", "80",
                service + "_PORT_80_SCTP_ADDR", "10.96.0.7"));
        assertThat(settings().cluster().peerPort()).isZero();
        assertThat(start().getProperty("server.port")).isEqualTo("3000");

        variables.put("KEPTLOG_PORT", "3001");
        assertThatThrownBy(this::start).hasMessageContaining("KEPTLOG_PORT");
    }

    @Test
    void theSettingsFileWinsOverThePackage() throws IOException {
        variables.put("KEPTLOG_DEFAULT_DATA_DIR", directory.resolve("default").toString());
        assertThat(settings().dataDir()).hasFileName("default");

        named("keptlog.properties", "keptlog.data-dir=" + directory.resolve("chosen"));
        assertThat(settings().dataDir()).hasFileName("chosen");
    }
}
