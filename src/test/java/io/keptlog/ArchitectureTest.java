// SPDX-License-Identifier: Apache-2.0
package io.keptlog;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noFields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noMethods;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.lang.ArchCondition;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.lang.ConditionEvents;
import com.tngtech.archunit.lang.SimpleConditionEvent;
import com.tngtech.archunit.lang.syntax.elements.GivenClassesConjunction;
import com.tngtech.archunit.library.dependencies.SliceAssignment;
import com.tngtech.archunit.library.dependencies.SliceIdentifier;
import io.keptlog.claims.state.Now;
import io.keptlog.cluster.node.Node;
import io.keptlog.config.ClusterConfiguration;
import io.keptlog.config.FileStoreConfiguration;
import io.keptlog.config.NodeConfiguration;
import io.keptlog.config.ServerConfiguration;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.Lifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** Rooms and arrows (docs/architecture.md): who may know whom. */
class ArchitectureTest {
    private static JavaClasses product;

    @BeforeAll
    static void read() {
        product = new ClassFileImporter()
                .withImportOption(location -> location.contains("/io/keptlog/"))
                // The bean definitions that an earlier build has generated.
                .withImportOption(location -> !location.contains("__"))
                .importUrl(Keptlog.class.getProtectionDomain().getCodeSource().getLocation());
    }

    private static void holds(ArchRule rule) {
        rule.allowEmptyShould(true).check(product);
    }

    private static void mayOnlyKnow(String room, String... others) {
        String[] allowed = new String[others.length + 1];
        allowed[0] = "io.keptlog." + room + "..";
        for (int i = 0; i < others.length; i++) {
            allowed[i + 1] = "io.keptlog." + others[i] + "..";
        }
        holds(classes()
                .that()
                .resideInAPackage("io.keptlog." + room + "..")
                .should()
                .onlyDependOnClassesThat(JavaClass.Predicates.resideOutsideOfPackage("io.keptlog..")
                        .or(JavaClass.Predicates.resideInAnyPackage(allowed))));
    }

    @Test
    void domainKnowsNothingElse() {
        mayOnlyKnow("domain");
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.domain..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("org.springframework..", "tools.jackson..", "com.fasterxml..", "java.nio.file.."));
    }

    @Test
    void theStoresNeverSeeEachOther() {
        mayOnlyKnow("storage", "domain");
        mayOnlyKnow("storage.log", "storage", "domain");
        mayOnlyKnow("storage.journal", "storage", "domain");
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.storage.log..")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("io.keptlog.storage.journal.."));
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.storage.journal..")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("io.keptlog.storage.log.."));
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.storage")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("io.keptlog.storage.log..", "io.keptlog.storage.journal.."));
    }

    @Test
    void arrowsPointRight() {
        mayOnlyKnow("durability", "storage", "domain");
        mayOnlyKnow("claims", "durability", "storage", "domain");
        mayOnlyKnow("service", "claims", "durability", "storage", "domain");
        mayOnlyKnow("access", "service", "domain");
        mayOnlyKnow("http", "service", "access", "domain");
        mayOnlyKnow("metrics", "domain");
        mayOnlyKnow("watchdog", "storage.file", "domain");
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.service..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "io.keptlog.storage.log..", "io.keptlog.storage.journal..", "io.keptlog.storage.file.."));
    }

    @Test
    void bookKeeperStaysInTheClustersRoom() {
        mayOnlyKnow("cluster", "claims", "storage", "domain");
        holds(noClasses()
                .that()
                .resideOutsideOfPackage("io.keptlog.cluster..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "org.apache.bookkeeper..", "org.apache.pulsar..", "org.apache.zookeeper..", "io.netty.."));
        // Only what wires and what starts processes may know the cluster: a single node loads none of it.
        holds(noClasses()
                .that()
                .resideOutsideOfPackages(
                        "io.keptlog.cluster..",
                        "io.keptlog.config",
                        "io.keptlog.lifecycle",
                        "io.keptlog.keys",
                        "io.keptlog.cli..",
                        "io.keptlog.training")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("io.keptlog.cluster.."));
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.cluster..")
                // A node has a data directory.
                .and()
                .resideOutsideOfPackage("io.keptlog.cluster.node")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "io.keptlog.storage.log..", "io.keptlog.storage.journal..", "io.keptlog.storage.file.."));
    }

    /** A server without an archive loads none of it. */
    @Test
    void theArchiveStaysInItsRooms() {
        mayOnlyKnow("archive", "storage", "domain");
        holds(slices().matching("io.keptlog.archive.(*)..").should().beFreeOfCycles());
        holds(noClasses()
                .that()
                .resideOutsideOfPackage("io.keptlog.archive.store")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("software.amazon.."));
    }

    /** Shared helpers at the top of {@code service} and {@code http} know no feature. */
    @Test
    void theRoomsOfFeaturesHaveNoCycles() {
        holds(slices().matching("io.keptlog.(service).(*)..").should().beFreeOfCycles());
        holds(slices().matching("io.keptlog.(http).(*)..").should().beFreeOfCycles());
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.service")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("io.keptlog.service.*"));
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.http")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "io.keptlog.http.send",
                        "io.keptlog.http.read",
                        "io.keptlog.http.groups",
                        "io.keptlog.http.catalog",
                        "io.keptlog.http.users",
                        "io.keptlog.http.status"));
    }

    @Test
    void thePackagesOfTheCommandLineHaveNoCycles() {
        holds(slices().matching("io.keptlog.cli.(*)..").should().beFreeOfCycles());
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.cli.*")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("io.keptlog.cli"));
    }

    /** These commands run from the small jar of {@code ClientJarCommand}, where a use of Guava fails only when it is reached. */
    @Test
    void theCommandsOfTheSmallJarAndTheValuesThatTheyUseNeedNoGuava() {
        DescribedPredicate<JavaClass> isCommand = JavaClass.Predicates.resideInAnyPackage(
                "io.keptlog.cli.admin",
                "io.keptlog.cli.client",
                "io.keptlog.cli.consume",
                "io.keptlog.cli.produce",
                "io.keptlog.cli.terminal",
                "io.keptlog.cli.work");
        DescribedPredicate<JavaClass> isUsedByACommand = DescribedPredicate.describe(
                "are values that a command uses",
                value -> value.getPackageName().startsWith("io.keptlog.domain")
                        && value.getDirectDependenciesToSelf().stream()
                                .anyMatch(use -> isCommand.test(use.getOriginClass())));
        holds(noClasses()
                .that(isCommand.or(isUsedByACommand))
                .should()
                .dependOnClassesThat()
                .resideInAPackage("com.google.common.."));
    }

    @Test
    void theClientNeedsOnlyJavaAndJackson() {
        holds(classes()
                .that()
                .resideInAPackage("io.keptlog.client..")
                // It uses the compression libraries and SLF4J only if they are there.
                .and()
                .doNotHaveFullyQualifiedName("io.keptlog.client.Codecs")
                .and()
                .doNotHaveFullyQualifiedName("io.keptlog.client.tasks.JobMdc")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage(
                        "io.keptlog.client..",
                        "java..",
                        "javax.net..",
                        "javax.sql..",
                        "com.fasterxml.jackson.annotation..",
                        "tools.jackson..",
                        "org.apache.hc.core5..",
                        "org.jspecify.."));
    }

    @Test
    void springStaysInItsRooms() {
        holds(noClasses()
                .that()
                .resideOutsideOfPackages(
                        "io.keptlog",
                        "io.keptlog.training",
                        "io.keptlog.http..",
                        "io.keptlog.access..",
                        "io.keptlog.config",
                        "io.keptlog.lifecycle",
                        "io.keptlog.process",
                        "io.keptlog.keys",
                        "io.keptlog.settings",
                        "io.keptlog.metrics..",
                        "io.keptlog.cli..")
                // It only lets Spring parse the fields of a cron expression.
                .and()
                .haveNameNotMatching("io.keptlog.service.schedules.CronFields.*")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("org.springframework.."));
    }

    /** Except for the API document: its library can read it only with Jackson 2. */
    @Test
    void jacksonTwoIsNotUsed() {
        holds(noClasses()
                .that()
                .doNotHaveSimpleName("OpenApiConfiguration")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("com.fasterxml.jackson.core..", "com.fasterxml.jackson.databind.."));
    }

    @Test
    void metersAreNamedInOneRoom() {
        holds(noClasses()
                .that()
                .resideOutsideOfPackages("io.keptlog.metrics..", "io.keptlog.config..")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("io.micrometer.."));
    }

    @Test
    void filesAreMappedInOneClassOfTheSegmentStore() {
        var mapsAFile = new DescribedPredicate<JavaMethodCall>("StoreFile.map") {
            @Override
            public boolean test(JavaMethodCall call) {
                return call.getName().equals("map") && call.getTargetOwner().isAssignableTo(StoreFile.class);
            }
        };
        holds(noClasses()
                .that()
                .resideOutsideOfPackage("io.keptlog.storage.file..")
                .and()
                .doNotHaveFullyQualifiedName("io.keptlog.storage.log.LogSegment")
                .should()
                .callMethodWhere(mapsAFile));
    }

    /** Few classes may sync a file: a sync anywhere else could swallow an error that the group commit then never sees. */
    @Test
    void filesAreSyncedByNamedClassesOnly() {
        holds(classesThatCall(StoreFile.class.getName(), "syncData")
                .should(onlyBe(
                        "io.keptlog.storage.file.",
                        "io.keptlog.storage.tools.",
                        "io.keptlog.storage.journal.JournalFile",
                        "io.keptlog.storage.log.LogSegment",
                        "io.keptlog.archive.format.LineageFile",
                        // These write files that nobody else has open yet.
                        "io.keptlog.archive.restore.SegmentRestorer",
                        "io.keptlog.storage.log.SegmentSpace",
                        "io.keptlog.storage.log.format.PartitionDirectories",
                        "io.keptlog.storage.log.format.CheckpointFile",
                        "io.keptlog.storage.log.recovery.Quarantine",
                        "io.keptlog.storage.log.recovery.TailTruncation")));
    }

    @Test
    void journalsAreSyncedByTheirGroupCommit() {
        holds(classesThatCall("io.keptlog.storage.journal.JournalFile", "sync")
                .should(onlyBe(
                        "io.keptlog.storage.journal.Journal",
                        "io.keptlog.storage.journal.JournalCompaction",
                        "io.keptlog.storage.journal.JournalImages")));
    }

    private static GivenClassesConjunction classesThatCall(String owner, String method) {
        return classes().that(new DescribedPredicate<>("call " + method) {
            @Override
            public boolean test(JavaClass caller) {
                return caller.getMethodCallsFromSelf().stream()
                        .anyMatch(call -> call.getName().equals(method)
                                && call.getTargetOwner().isAssignableTo(owner)
                                && !caller.isAssignableTo(owner));
            }
        });
    }

    /** Names of packages (with a final dot) or of top-level classes, which include their nested classes. */
    private static ArchCondition<JavaClass> onlyBe(String... names) {
        return new ArchCondition<>("be one of " + List.of(names)) {
            @Override
            public void check(JavaClass item, ConditionEvents events) {
                String name = item.getName();
                boolean named = Stream.of(names)
                        .anyMatch(
                                n -> n.endsWith(".") ? name.startsWith(n) : name.equals(n) || name.startsWith(n + "$"));
                events.add(new SimpleConditionEvent(item, named, name + " is not one of the classes that may"));
            }
        };
    }

    @Test
    void theRoomsOfStorageHaveNoCycles() {
        holds(slices().matching("io.keptlog.(storage).(**)").should().beFreeOfCycles());
    }

    /** A helper of a log receives the parts that it needs, never its owner. */
    @Test
    void theClassesOfTheLogHaveNoCycles() {
        var topLevelClasses = new SliceAssignment() {
            @Override
            public SliceIdentifier getIdentifierOf(JavaClass type) {
                return type.getPackageName().startsWith("io.keptlog.storage.log")
                        ? SliceIdentifier.of(type.getName().replaceFirst("\\$.*", ""))
                        : SliceIdentifier.ignore();
            }

            @Override
            public String getDescription() {
                return "top-level classes of storage.log";
            }
        };
        holds(slices().assignedFrom(topLevelClasses).should().beFreeOfCycles());
    }

    @Test
    void eachPackageOfTheClusterKnowsOnlyThoseBelowIt() {
        String[] fromTheTop = Stream.of(
                        "replication", "ownership", "peer", "ledgers", "node", "bookies", "metadata", "support")
                .map(name -> "io.keptlog.cluster." + name + "..")
                .toArray(String[]::new);
        for (int i = 1; i < fromTheTop.length; i++) {
            holds(noClasses()
                    .that()
                    .resideInAPackage(fromTheTop[i])
                    .should()
                    .dependOnClassesThat()
                    .resideInAnyPackage(Arrays.copyOf(fromTheTop, i)));
        }
        slices().matching("io.keptlog.(**)")
                .should()
                .beFreeOfCycles()
                .check(product.that(JavaClass.Predicates.resideInAPackage("io.keptlog.cluster..")));
    }

    @Test
    void eachPackageOfClaimsKnowsOnlyThoseBelowIt() {
        String[] fromTheTop = Stream.of("", ".history", ".steps", ".rules", ".search", ".state")
                .map(name -> "io.keptlog.claims" + name)
                .toArray(String[]::new);
        holds(classes().that().resideInAPackage("io.keptlog.claims..").should().resideInAnyPackage(fromTheTop));
        for (int i = 1; i < fromTheTop.length; i++) {
            holds(noClasses()
                    .that()
                    .resideInAPackage(fromTheTop[i])
                    .should()
                    .dependOnClassesThat()
                    .resideInAnyPackage(Arrays.copyOf(fromTheTop, i)));
        }
    }

    /** Their types are public only for the other packages of claims, which use them under the group's lock. */
    @Test
    void theInnerPackagesOfClaimsAreHiddenFromTheServer() {
        holds(noClasses()
                .that()
                .resideOutsideOfPackage("io.keptlog.claims..")
                .should()
                .dependOnClassesThat(JavaClass.Predicates.resideInAnyPackage(
                                "io.keptlog.claims.history",
                                "io.keptlog.claims.rules",
                                "io.keptlog.claims.search",
                                "io.keptlog.claims.state")
                        .and(DescribedPredicate.not(JavaClass.Predicates.equivalentTo(Now.class)))));
    }

    @Test
    void eachFeatureHasOneConfigurationInOneList() {
        JavaClasses configurations = product.that(DescribedPredicate.describe(
                "are in config",
                type -> type.getPackageName().startsWith("io.keptlog.config")
                        && type.isTopLevelClass()
                        && !type.getSimpleName().equals("package-info")));
        classes().should().beAnnotatedWith(Configuration.class).check(configurations);
        List<Class<?>> features =
                List.of(ServerConfiguration.class.getAnnotation(Import.class).value());
        assertThat(configurations.stream().<Class<?>>map(JavaClass::reflect).filter(type -> !features.contains(type)))
                .as("the configurations that ServerConfiguration does not list")
                .containsExactlyInAnyOrder(
                        ServerConfiguration.class,
                        FileStoreConfiguration.class,
                        ClusterConfiguration.class,
                        NodeConfiguration.class);
        holds(noClasses()
                .that()
                .doNotBelongToAnyOf(Keptlog.class, ServerConfiguration.class)
                .and()
                .areNotAnonymousClasses()
                .should()
                .dependOnClassesThat(DescribedPredicate.describe(
                        "are configurations", type -> configurations.contain(type.getName()))));
    }

    /** Any constructor that takes such a type would get this bean, whatever its parameter means. */
    @Test
    void noBeanIsAPlainValue() {
        holds(noMethods()
                .that()
                .areAnnotatedWith(Bean.class)
                .should()
                .haveRawReturnType(JavaClass.Predicates.belongToAnyOf(Duration.class, String.class, Path.class)
                        .or(DescribedPredicate.describe("primitive", JavaClass::isPrimitive))));
    }

    @Test
    void oneLifecycleStartsAndStopsBackgroundWork() {
        holds(classes()
                .that()
                .areAssignableTo(Lifecycle.class)
                // The drain of connections is a part of the web server's stop.
                .should(onlyBe("io.keptlog.lifecycle.ServerLifecycle", "io.keptlog.http.edge.ConnectionDrain")));
        holds(noClasses()
                .that()
                .resideInAPackage("io.keptlog.config")
                .should()
                .dependOnClassesThat()
                .belongToAnyOf(PeriodicTask.class, Executors.class)
                .orShould()
                .callMethodWhere(DescribedPredicate.describe(
                        "a factory starts something other than the roles of a node, which are a part of its store",
                        call -> call.getName().startsWith("start")
                                && !call.isDeclaredInLambda()
                                && !call.getTargetOwner().isEquivalentTo(Node.class))));
        holds(noMethods()
                .should()
                .beAnnotatedWith(DescribedPredicate.describe("@Bean(initMethod = \"start\")", annotation -> annotation
                        .get("initMethod")
                        .filter("start"::equals)
                        .isPresent())));
    }

    @Test
    void nothingIsInjectedIntoFields() {
        holds(noFields().should().beAnnotatedWith(Autowired.class));
    }

    @Test
    void roomsHaveNoCycles() {
        holds(slices().matching("io.keptlog.(*)..").should().beFreeOfCycles());
    }
}
