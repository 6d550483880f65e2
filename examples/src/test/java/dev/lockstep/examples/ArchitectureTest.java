package dev.lockstep.examples;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.AccessTarget.CodeUnitAccessTarget;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchCondition;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.lang.ConditionEvents;
import com.tngtech.archunit.lang.SimpleConditionEvent;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** The rules under "Invariants" in ARCHITECTURE.md, word for word, and whether the code keeps them. */
@Tag("long")
class ArchitectureTest {

    private static final JavaClasses CODE = new ClassFileImporter()
            .withImportOption(new ImportOption.DoNotIncludeTests())
            .importPackages("dev.lockstep");

    private static final String[] REDIS_LIBRARIES = {"io.lettuce..", "redis.clients..", "org.redisson..", "io.valkey.."
    };
    private static final Pattern QUOTED = Pattern.compile("`([\\w.]+)`");

    private static final Map<String, String> CLOCK_READERS = Map.of(
            "client",
            "SystemScheduler",
            "readthrough",
            "CachedDatabase",
            "watch",
            "Watch Http",
            "proxy",
            "CertificateExpiry Relay Relays TlsContext",
            "topology nearcache format sync drill doctor cli local",
            "TopologyWatcher DrillClock CopyScenario CacheProgram Sync CutOverOrder Promotion VerifyRun Observation ServerInspector Deadline BytePump NodeProxy"
                    + " NameResolver ClientProgram Certificates PeriodicComparison WatcherLoop TopologyMonitor LoadReporter LoadRun ServerLinkOpener LoadProgress Backup BackupAgeOption CutOverCommand VerifyCommand RestorePointArgument AcceptOption EventTimeConverter CopierProgram");

    /** The drill draws only from a seed; sync draws keys of hashes, and names. */
    private static final Map<String, String> RANDOM = Map.of(
            "topology client nearcache", "",
            "drill", "CopyPlan CopyPromotion CopyWorkload ActorGroup DatabaseWorkload Schedule Workload",
            "format sync", "KeyHashes RandomIds FileId SpoolRecord TargetLease VerifyRun CutOverOrder",
            "readthrough", "CachedDatabase");

    /** The only internal package that other modules may use. */
    private static final String SHARED = "dev.lockstep.topology.internal";

    /** What other modules may name in the packages below {@link #SHARED}. */
    private static final Set<String> EXPORTED =
            words("LentClient SlotTable TopologyMonitor NodeReport DataListener Trials");

    private static final String TOPOLOGY_LAYERS =
            "Other modules name only six types below `dev.lockstep.topology.internal`. Each package uses only "
                    + "itself and those named after it: `switchover`, `observe`, `probe`, `decide`, `connect`, `config`, "
                    + "`tls`.";
    private static final String WATCH_LAYERS =
            "No other module names `dev.lockstep.watch.internal`. Each of its packages uses only"
                    + " itself and those named after it: `web`, `monitor`, `alarm`, `history`, `model`, `io`.";
    private static final String CLIENT_ROOMS =
            "No other module names `dev.lockstep.client.internal`. Each of its packages uses only itself and "
                    + "those named after it: `path`, `route`, `near`, `durable`, `replica`, `primary`, `link`, `call`, "
                    + "`history`, `command`, `lettuce`, `runtime`.";
    private static final DescribedPredicate<JavaClass> CLIENT_WORDS = describe(
            "an exception, an enum or a record of the client's API",
            type -> type.getPackageName().equals("dev.lockstep.client")
                    && (type.isEnum() || type.isRecord() || type.isAssignableTo(Throwable.class)));
    private static final DescribedPredicate<JavaClass> SYNC_WORDS =
            wordsOf("dev.lockstep.sync").or(wordsOf("dev.lockstep.sync.verify"));
    private static final String DRILL_ROOMS =
            "No other module names `dev.lockstep.drill.internal`. Each of its packages uses only"
                    + " itself and those named after it: `client`, `copy`, `database`, `faults`, `report`.";
    private static final String DRILLS = "The drills do not name each other: `client`, `copy`, `database`.";
    private static final DescribedPredicate<JavaClass> DRILL_WORDS = wordsOf("dev.lockstep.drill");
    private static final String READTHROUGH_LAYERS =
            "Likewise `dev.lockstep.readthrough.internal`: `assembly`, `follow.follower`, `follow.plan`, "
                    + "`follow.tokens`, `follow.postgres`, `follow.mysql`, `follow.catalog`, `follow.log`, `follow.login`, "
                    + "`cache.read`, `cache.write`, `cache.gate`, `cache.store`, `cache.primary`, `cache.jdbc`, "
                    + "`cache.config`, `cache.protocol`, `follow.sql`, `follow.rule`, `cache.format`.";
    private static final String STARTER_LAYERS =
            "Each package of `dev.lockstep.spring.internal` uses only itself, properties, and those named after "
                    + "it: `database.aop`, `database`, `database.jdbc`, `database.eviction`, `database.load`, "
                    + "`database.group`, `database.key`, `database.follow`, `database.orm`, `support.report`, `cache`, "
                    + "`cache.ordinary`, `cache.common`, `session`, `connection.setup`, `connection`, `support`, "
                    + "`support.reflect`. An auto-configuration may use any. Only the last opens non-public members.";
    private static final String SYNC_API = "Sync SyncSettings SyncListener SyncProgress SyncException SyncMeters"
            + " Preflight Proof CutOver CutOverOrder CutOverListener OrderedCutOver Promotion PromotionResult Way Member Existing Verify VerifyListener VerifyProgress VerifyResult Difference Part"
            + " Load KeptKey LoadListener LoadResult Backup BackupListener BackupListing LossCandidate BackupState Restore FileCheck FolderCheck";

    private static final Map<String, Runnable> RULES = rules();

    private static Map<String, Runnable> rules() {
        Map<String, Runnable> rules = new LinkedHashMap<>();
        rules.put(
                "`local` knows no Redis library and no other module.",
                holds(noClasses()
                        .that(are("local"))
                        .should()
                        .dependOnClassesThat(resideInAnyPackage(REDIS_LIBRARIES).or(modulesOtherThan("local")))));
        rules.put(
                "`topology` never sends a user's command: it knows Lettuce and the JDK, and no other module.",
                holds(classes()
                        .that(are("topology"))
                        .should()
                        .onlyDependOnClassesThat(resideInAnyPackage(
                                "dev.lockstep.topology..",
                                "io.lettuce..",
                                "io.netty.handler.ssl..", // in the signatures of Lettuce's settings of TLS
                                "reactor.core..", // and of its providers of credentials
                                "io.netty.util..", // and of its threads and timers
                                "io.netty.bootstrap..", // and of its NettyCustomizer
                                "io.netty.channel..",
                                "io.netty.resolver..", // and of its resolver of host names
                                "org.slf4j..",
                                "org.jspecify..",
                                "java..",
                                "javax.."))));
        rules.put(
                "`client` knows `topology` and no other module. So do `format`, `doctor` and `proxy`. `sync` knows `format` too.",
                () -> {
                    for (String module : List.of("client", "format", "doctor", "proxy")) {
                        noClasses()
                                .that(are(module))
                                .should()
                                .dependOnClassesThat(modulesOtherThan(module, "topology"))
                                .check(CODE);
                    }
                    noClasses()
                            .that(are("sync"))
                            .should()
                            .dependOnClassesThat(modulesOtherThan("sync", "format", "topology"))
                            .check(CODE);
                });
        rules.put(
                "`drill`, `nearcache` and `readthrough` reach the client only through its public API.",
                holds(throughPublicApi()));
        rules.put(
                "Only `nearcache` knows Caffeine.",
                holds(noClasses()
                        .that(DescribedPredicate.not(are("nearcache")))
                        .should()
                        .dependOnClassesThat(resideInAnyPackage("com.github.benmanes.."))));
        rules.put("Only `cli` knows picocli. Only `cli`, `watch` and `readthrough` write JSON.", () -> {
            noClasses()
                    .that(DescribedPredicate.not(are("cli")))
                    .should()
                    .dependOnClassesThat(resideInAnyPackage("picocli.."))
                    .check(CODE);
            noClasses()
                    .that(DescribedPredicate.not(are("cli").or(are("watch")).or(are("readthrough"))))
                    .should()
                    .dependOnClassesThat(resideInAnyPackage("tools.jackson..", "com.fasterxml.."))
                    .check(CODE);
        });
        rules.put(
                "In `cli`, the groups of commands `data`, `operate` and `drill` use only themselves and `shared`, which uses none of them.",
                () -> {
                    for (String group : List.of("cli.data", "cli.operate", "cli.drill", "cli.shared")) {
                        noClasses()
                                .that(are(group))
                                .should()
                                .dependOnClassesThat(are("cli").and(modulesOtherThan(group, "cli.shared")))
                                .check(CODE);
                    }
                });
        rules.put("`watch` knows `doctor` and `topology`, and no other module. No other module serves HTTP.", () -> {
            noClasses()
                    .that(are("watch"))
                    .should()
                    .dependOnClassesThat(modulesOtherThan("watch", "doctor", "topology"))
                    .check(CODE);
            noClasses()
                    .that(DescribedPredicate.not(are("watch")))
                    .should()
                    .dependOnClassesThat(resideInAnyPackage("com.sun.net.httpserver.."))
                    .check(CODE);
        });
        rules.put(
                "Inside `client`, what extends a Lettuce class sits in `dev.lockstep.client.internal.lettuce`, exceptions aside.",
                holds(noClasses()
                        .that(are("client"))
                        .and()
                        .resideOutsideOfPackage("dev.lockstep.client.internal.lettuce")
                        .and(DescribedPredicate.not(assignableTo(Throwable.class)))
                        .should(extendLettuce())));
        rules.put(
                TOPOLOGY_LAYERS,
                () -> roomsKeepTheirOrder(TOPOLOGY_LAYERS, apiOf("topology").or(resideInAPackage(SHARED))));
        rules.put(WATCH_LAYERS, () -> roomsKeepTheirOrder(WATCH_LAYERS, apiOf("watch")));
        rules.put(
                "The API packages of `topology` and `watch` hide no type.",
                holds(classes()
                        .that(apiOf("topology").or(apiOf("watch")))
                        .and()
                        .areTopLevelClasses()
                        .and()
                        .doNotHaveSimpleName("package-info")
                        .should()
                        .bePublic()));
        rules.put(CLIENT_ROOMS, () -> roomsKeepTheirOrder(CLIENT_ROOMS, CLIENT_WORDS));
        rules.put(DRILL_ROOMS, () -> roomsKeepTheirOrder(DRILL_ROOMS, DRILL_WORDS));
        rules.put(READTHROUGH_LAYERS, () -> roomsKeepTheirOrder(READTHROUGH_LAYERS, apiOf("readthrough")));
        rules.put(STARTER_LAYERS, ArchitectureTest::starterKeepsItsLayers);
        rules.put(DRILLS, holds(apart("dev.lockstep.drill.internal", DRILLS)));
        rules.put(
                "Outside `internal`, `sync` has only its API, which is a fixed list of types.",
                () -> assertThat(CODE.stream()
                                .filter(type -> type.getPackageName().startsWith("dev.lockstep.sync")
                                        && !type.getPackageName().contains(".internal")
                                        && type.isTopLevelClass()
                                        && !type.getSimpleName().equals("package-info"))
                                .map(JavaClass::getSimpleName))
                        .containsExactlyInAnyOrderElementsOf(words(SYNC_API)));
        rules.put(
                "Nothing is deprecated.",
                () -> assertThat(Repository.mainSources())
                        .noneMatch(file -> Repository.read(file).contains("@Deprecated")));
        rules.put(
                "No documented signature names an internal type.",
                () -> assertThat(DocumentedApi.read().exposedInternals()).isEmpty());
        rules.put(
                "No package cycles, except that internal packages, and `verify`, may name the exceptions, enums and records of their API; in `sync` and `drill` also its interfaces; in `topology`, `readthrough`, `watch` and the starter any of its types.",
                holds(slices().matching("dev.lockstep.(**)")
                        .should()
                        .beFreeOfCycles()
                        .ignoreDependency(are("topology.internal"), apiOf("topology"))
                        .ignoreDependency(are("readthrough.internal"), apiOf("readthrough"))
                        .ignoreDependency(are("watch.internal"), apiOf("watch"))
                        .ignoreDependency(resideInAPackage("dev.lockstep.client.internal.."), CLIENT_WORDS)
                        .ignoreDependency(resideInAPackage("dev.lockstep.sync.*.."), SYNC_WORDS)
                        .ignoreDependency(resideInAPackage("dev.lockstep.drill.internal.."), DRILL_WORDS)));
        rules.put(
                "No more than 10 files of a module name each other in a circle.",
                () -> SourceGraph.ofModules()
                        .forEach(module -> assertThat(module.circles()).allMatch(circle -> circle.size() <= 10)));
        rules.put(
                "Only listed classes read the clock. The others get the time as an argument.",
                () -> CLOCK_READERS.forEach((modules, classes) ->
                        assertThat(clockReadersIn(modules.split(" ", -1))).isEqualTo(words(classes))));
        rules.put(
                "Only listed classes draw random numbers, and none of them is in `topology`, `client` or `nearcache`.",
                () -> RANDOM.forEach((modules, classes) ->
                        assertThat(randomIn(modules.split(" ", -1))).isEqualTo(words(classes))));
        rules.put(
                "No class is named `Abstract…`, `Default…`, `Base…`, `…Impl`, `…Manager`, `…Util` or `…Helper`.",
                holds(noClasses()
                        .should()
                        .haveNameMatching(
                                ".*[.$]((Abstract|Default|Base)[A-Z]\\w*|\\w*(Impl|Manager|Utils?|Helpers?))")));
        rules.put(
                "Every top-level type says in its first sentence what it is.",
                () -> assertThat(Repository.mainSources().stream().filter(ArchitectureTest::saysNothing))
                        .isEmpty());
        rules.put(
                "No source file has more than 600 lines.",
                () -> assertThat(Repository.sources().stream()
                                .filter(file -> Repository.read(file).lines().count() > 600))
                        .isEmpty());
        rules.put(
                "No file names more than 40 other top-level types of its module.",
                () -> SourceGraph.ofModules()
                        .forEach(module -> module.names.forEach(
                                (type, named) -> assertThat(named).as(type).hasSizeLessThanOrEqualTo(40))));
        return rules;
    }

    /** Reads the sources, since Spring is not on this class path. */
    private static void starterKeepsItsLayers() {
        List<String> words = quoted(STARTER_LAYERS);
        List<String> layers = words.subList(1, words.size());
        String internal = words.getFirst() + ".";
        Pattern imported = Pattern.compile("import (?:static )?" + Pattern.quote(internal) + "([a-z.]+)\\.([A-Z]\\w*)");
        for (Path file : Repository.mainSources()) {
            String name = Repository.name(file);
            if (!name.startsWith("lockstep-spring-boot-starter/")) {
                continue;
            }
            String source = Repository.read(file);
            String layer = name.replaceFirst(".*/internal/(.*)/.*", "$1").replace('/', '.');
            if (!layer.equals(layers.getLast())) {
                assertThat(source).as(name).doesNotContainPattern("(set|Set|make)Accessible|DirectFieldAccessor");
            }
            if (name.contains("/internal/") && !name.endsWith("AutoConfiguration.java")) {
                assertThat(layers).as(name).contains(layer);
                assertThat(imported.matcher(source)
                                .results()
                                .filter(type -> !type.group(2).matches("Lockstep\\w*Properties"))
                                .map(type -> type.group(1)))
                        .as(name)
                        .isSubsetOf(layers.subList(layers.indexOf(layer), layers.size()));
            }
        }
    }

    @TestFactory
    Stream<DynamicTest> theCodeKeepsEachRule() {
        return RULES.entrySet().stream().map(rule -> DynamicTest.dynamicTest(rule.getKey(), rule.getValue()::run));
    }

    @Test
    void theDocumentHasTheSameRules() {
        String document = Repository.read("ARCHITECTURE.md");
        String section = document.substring(document.indexOf("\n## Invariants"));
        section = section.substring(0, section.indexOf("\n## ", 1));
        List<String> written = new ArrayList<>();
        for (String item : section.split("\n- ", -1)) {
            written.add(item.strip().replaceAll("\\s+", " "));
        }
        assertThat(written.subList(1, written.size())).containsExactlyElementsOf(RULES.keySet());
    }

    @Test
    void theModulesAreAllSeen() {
        for (String module : List.of(
                "local",
                "topology",
                "client",
                "nearcache",
                "readthrough",
                "format",
                "sync",
                "watch",
                "proxy",
                "drill",
                "cli")) {
            assertThat(CODE.stream().filter(are(module))).as(module).isNotEmpty();
        }
    }

    @Test
    void aCircleIsFoundInCodeButNotInCommentsOrStrings() {
        SourceGraph graph = new SourceGraph(Map.of(
                "a.One", "class One { Two two; }",
                "a.Two", "import b.Three;\nclass Two { Three three; Four four; }",
                "b.Three", "import static a.One.FIELD;\nclass Three {}",
                "a.Four", "/** See {@link One}. */ class Four { String name = \"Two\"; }"));
        assertThat(graph.circles()).containsExactly(Set.of("a.One", "a.Two", "b.Three"));
    }

    @Test
    void anInternalTypeIsFoundInDocumentedSignaturesOnly() {
        DocumentedApi api = new DocumentedApi(
                "*.internal",
                List.of(
                        "package a; /** @hidden */ public class Marked {}",
                        "package a.internal; public class Deep {}",
                        "package a; import a.internal.Deep; public record Value(java.util.List<Deep> all) {}",
                        "package a; public interface Api { interface Nested { Marked get(); } }",
                        "package a; public class Clean { Marked a; /** @hidden */ public Marked b; public void c() { new Marked(); } }"));
        assertThat(api.exposedInternals()).containsExactly("a.Api names a.Marked", "a.Value names a.internal.Deep");
    }

    /** @param others what the rooms may name in their module besides the rooms below them */
    private static void roomsKeepTheirOrder(String rule, DescribedPredicate<JavaClass> others) {
        List<String> words = quoted(rule);
        String house = words.get(0);
        String module = house.replace(".internal", "..");
        List<String> rooms =
                words.stream().skip(1).map(room -> house + "." + room).toList();
        assertThat(CODE.stream()
                        .filter(type -> !type.getSimpleName().equals("package-info"))
                        .map(JavaClass::getPackageName)
                        .filter(name -> name.startsWith(house) && !name.equals(SHARED)))
                .hasSameElementsAs(rooms);
        noClasses()
                .that()
                .resideOutsideOfPackage(module)
                .should()
                .dependOnClassesThat(resideInAnyPackage(rooms.toArray(String[]::new))
                        .and(describe(
                                "are not exported", type -> !EXPORTED.contains(topLevel(type.getBaseComponentType())))))
                .check(CODE);
        for (int i = 0; i < rooms.size(); i++) {
            String[] allowed = rooms.subList(i, rooms.size()).toArray(String[]::new);
            noClasses()
                    .that()
                    .resideInAPackage(rooms.get(i))
                    .should()
                    .dependOnClassesThat(resideInAPackage(module)
                            .and(DescribedPredicate.not(
                                    resideInAnyPackage(allowed).or(others))))
                    .check(CODE);
        }
    }

    /** The packages that the rule quotes do not name each other. */
    private static ArchRule apart(String house, String rule) {
        return slices().matching(house + ".(*)")
                .that(describe("are in the rule", room -> quoted(rule).contains(room.getNamePart(1))))
                .should()
                .notDependOnEachOther();
    }

    private static DescribedPredicate<JavaClass> wordsOf(String api) {
        return describe("an exception, an enum, a record or an interface of " + api, named -> {
            JavaClass type = named.getBaseComponentType(); // or an array of them
            return type.getPackageName().equals(api)
                    && (type.isEnum() || type.isRecord() || type.isInterface() || type.isAssignableTo(Throwable.class));
        });
    }

    private static DescribedPredicate<JavaClass> apiOf(String module) {
        return resideInAPackage("dev.lockstep." + module);
    }

    private static Runnable holds(ArchRule rule) {
        return () -> rule.check(CODE);
    }

    private static DescribedPredicate<JavaClass> are(String module) {
        return resideInAPackage("dev.lockstep." + module + "..").as("are in " + module);
    }

    private static DescribedPredicate<JavaClass> modulesOtherThan(String... allowed) {
        DescribedPredicate<JavaClass> others = resideInAPackage("dev.lockstep..");
        for (String module : allowed) {
            others = others.and(DescribedPredicate.not(are(module)));
        }
        return others;
    }

    private static DescribedPredicate<JavaClass> assignableTo(Class<?> type) {
        return JavaClass.Predicates.assignableTo(type);
    }

    private static ArchRule throughPublicApi() {
        DescribedPredicate<JavaClass> hidden = describe(
                "hidden in client",
                type -> type.getPackageName().startsWith("dev.lockstep.client")
                        && (!type.getModifiers().contains(JavaModifier.PUBLIC)
                                || type.getPackageName().endsWith(".lettuce")));
        return noClasses()
                .that(are("drill").or(are("nearcache")).or(are("readthrough")))
                .should()
                .dependOnClassesThat(hidden);
    }

    private static ArchCondition<JavaClass> extendLettuce() {
        return new ArchCondition<>("extend a class of Lettuce") {
            @Override
            public void check(JavaClass type, ConditionEvents events) {
                type.getRawSuperclass()
                        .filter(parent -> parent.getPackageName().startsWith("io.lettuce"))
                        .ifPresent(parent -> events.add(
                                SimpleConditionEvent.satisfied(type, type.getName() + " extends " + parent.getName())));
            }
        };
    }

    private static Set<String> clockReadersIn(String... modules) {
        return callersIn(modules, ArchitectureTest::readsTheClock);
    }

    private static boolean readsTheClock(CodeUnitAccessTarget target) {
        JavaClass owner = target.getOwner();
        String name = target.getName();
        return (owner.isEquivalentTo(System.class)
                        && Set.of("nanoTime", "currentTimeMillis").contains(name))
                || (owner.isEquivalentTo(Clock.class) && name.startsWith("system"))
                || (owner.getPackageName().equals(Instant.class.getPackageName()) && name.equals("now"));
    }

    private static Set<String> randomIn(String... modules) {
        return callersIn(modules, target -> {
            String owner = target.getOwner().getSimpleName();
            boolean maker = target.getName().equals("<init>")
                    && Set.of(Random.class.getSimpleName(), "SecureRandom", SplittableRandom.class.getSimpleName())
                            .contains(owner);
            boolean unseeded = maker
                    && !owner.equals("SecureRandom")
                    && target.getRawParameterTypes().isEmpty();
            assertThat(unseeded).as("an unseeded " + owner).isFalse();
            return maker
                    || owner.equals("ThreadLocalRandom")
                    || (owner.equals("Math") && target.getName().equals("random"))
                    || (owner.equals("UUID") && target.getName().equals("randomUUID"));
        });
    }

    private static Set<String> callersIn(
            String[] modules, java.util.function.Predicate<CodeUnitAccessTarget> isWanted) {
        Set<String> callers = new TreeSet<>();
        for (String module : modules) {
            for (JavaClass type : CODE.that(are(module))) {
                if (Stream.concat(
                                type.getCodeUnitCallsFromSelf().stream().map(call -> call.getTarget()),
                                type.getCodeUnitReferencesFromSelf().stream().map(reference -> reference.getTarget()))
                        .anyMatch(isWanted)) {
                    callers.add(topLevel(type));
                }
            }
        }
        return callers;
    }

    private static String topLevel(JavaClass type) {
        String name = type.getName().substring(type.getName().lastIndexOf('.') + 1);
        return name.contains("$") ? name.substring(0, name.indexOf('$')) : name;
    }

    private static Set<String> words(String text) {
        return new TreeSet<>(text.isEmpty() ? List.of() : List.of(text.split(" ", -1)));
    }

    private static List<String> quoted(String rule) {
        return QUOTED.matcher(rule).results().map(word -> word.group(1)).toList();
    }

    private static final Pattern TYPE = Pattern.compile(
            "^(?:public |final |abstract |sealed |non-sealed )*(?:class|record|interface|enum|@interface) \\w+",
            Pattern.MULTILINE);
    private static final Pattern JAVADOC = Pattern.compile("^/\\*\\*\\s(.*?)\\*/", Pattern.MULTILINE | Pattern.DOTALL);

    private static boolean saysNothing(java.nio.file.Path file) {
        String source = Repository.read(file);
        Matcher type = TYPE.matcher(source);
        if (!type.find()) {
            return false; // package-info
        }
        Matcher javadoc = JAVADOC.matcher(source.substring(0, type.start()));
        String sentence = "";
        while (javadoc.find()) {
            sentence = javadoc.group(1).replaceAll("[\\s*]+", " ").strip();
        }
        return !sentence.contains(".") || sentence.startsWith("@");
    }
}
