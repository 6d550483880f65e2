package dev.lockstep.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.View;
import dev.lockstep.nearcache.NearCacheSpec;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.topology.Deployment;
import java.io.StringReader;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.xml.xpath.XPathExpressionException;
import javax.xml.xpath.XPathFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.xml.sax.InputSource;

/** What the documents say, held against what there is: links, code, tests, options. */
class DocumentsTest {

    private static final Pattern LINK = Pattern.compile("\\[([^\\]]*)\\]\\(([^)\\s]+)\\)");
    private static final Pattern REFERENCE = Pattern.compile("\\]\\[([a-z-]+)\\]");
    private static final Pattern JAVA = Pattern.compile("```java\\n(.*?)```", Pattern.DOTALL);
    private static final Pattern REGION =
            Pattern.compile("\\n *// \\[readme\\]\\n(.*?)\\n *// \\[/readme\\]", Pattern.DOTALL);
    private static final List<String> REGIONS = Repository.sources().stream()
            .flatMap(file -> REGION.matcher(Repository.read(file)).results())
            .map(region -> region.group(1).stripIndent().strip())
            .toList();
    private static final Pattern CODE_BLOCK = Pattern.compile("```.*?```", Pattern.DOTALL);
    private static final Pattern DEPENDENCY = Pattern.compile("<dependency>.*?</dependency>", Pattern.DOTALL);
    private static final Pattern TO_ADD = Pattern.compile("[Aa]dd (?:the dependency )?\\[?`(lockstep-[a-z-]+)`");
    private static final Pattern TEST_NAME = Pattern.compile("(\\w+(?:Test|IT))#(\\w+)");
    private static final Pattern MEASURED =
            Pattern.compile("^\\|[^|]*\\((docs/evidence/[a-z-]+\\.md)#[a-z-]+\\)[^|]*\\|(.*)", Pattern.MULTILINE);
    private static final Pattern NUMBER = Pattern.compile("\\d+(?:[.,]\\d+)*");
    private static final Pattern RULE = Pattern.compile("\\bRule\\.\\w+\\(\\s*\"([a-z-]+)\"");

    private record Link(Path document, String text, String target) {

        boolean isExternal() {
            return target.startsWith("http://") || target.startsWith("https://") || target.startsWith("mailto:");
        }

        String anchor() {
            return target.contains("#") ? target.substring(target.indexOf('#') + 1) : "";
        }

        Path file() {
            String path = target.contains("#") ? target.substring(0, target.indexOf('#')) : target;
            return path.isEmpty() ? document : document.resolveSibling(path).normalize();
        }

        @Override
        public String toString() {
            return Repository.name(document) + ": [" + text + "](" + target + ")";
        }
    }

    private static List<Link> links(Path document) {
        String text = CODE_BLOCK.matcher(Repository.read(document)).replaceAll("");
        return LINK.matcher(text)
                .results()
                .map(link -> new Link(document, link.group(1), link.group(2)))
                .filter(link -> !link.isExternal())
                .toList();
    }

    @Test
    void everyLinkLeadsToAFileAndEveryAnchorToAHeading() {
        List<Link> broken = new ArrayList<>();
        int seen = 0;
        for (Path document : Repository.documents()) {
            for (Link link : links(document)) {
                seen++;
                boolean found = Files.exists(link.file())
                        && (link.anchor().isEmpty() || anchors(link.file()).contains(link.anchor()));
                if (!found) {
                    broken.add(link);
                }
            }
        }
        assertThat(seen).isPositive();
        assertThat(broken).isEmpty();
    }

    /** Markdown shows a definition that shares its line as plain text, and then the link, too. */
    @Test
    void everyReferenceIsDefinedOnALineOfItsOwn() {
        List<String> undefined = new ArrayList<>();
        for (Path document : Repository.documents()) {
            String text = CODE_BLOCK.matcher(Repository.read(document)).replaceAll("");
            REFERENCE
                    .matcher(text)
                    .results()
                    .map(reference -> "[" + reference.group(1) + "]: ")
                    .filter(start -> text.lines().noneMatch(line -> line.matches(Pattern.quote(start) + "\\S+")))
                    .forEach(start -> undefined.add(Repository.name(document) + ": " + start));
        }
        assertThat(undefined).isEmpty();
    }

    private static Set<String> anchors(Path document) {
        Set<String> anchors = new TreeSet<>();
        for (String heading : headings(Repository.read(document))) {
            String text = heading.replaceFirst("^#+ ", "").toLowerCase(Locale.ROOT);
            anchors.add(text.replaceAll("[^\\p{L}\\p{N} _-]", "").replace(' ', '-'));
        }
        return anchors;
    }

    private static List<String> headings(String document) {
        return CODE_BLOCK
                .matcher(document)
                .replaceAll("")
                .lines()
                .filter(line -> line.matches("#{1,6} .*"))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "README.md",
                "README.zh-CN.md",
                "docs/database.md",
                "docs/database.zh-CN.md",
                "docs/client.md",
                "docs/spring.md",
                "docs/testing.md"
            })
    void theCodeOfTheDocumentsIsThatOfTheExamples(String document) {
        List<String> shown = JAVA.matcher(Repository.read(document))
                .results()
                .map(block -> block.group(1).strip())
                .filter(block -> !block.contains("@WithLocalRedis")) // a sketch of an annotation
                .filter(block -> !block.startsWith("RestClient ")) // a sketch of two clients
                .toList();

        assertThat(shown).isNotEmpty();
        assertThat(REGIONS).containsAll(shown);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "README",
                "docs/spring",
                "docs/database",
                "docs/follow",
                "docs/operate",
                "docs/migrate",
                "docs/standby",
                "docs/install",
                "docs/try",
                "docs/walk-through",
                "docs/proxy",
                "docs/backup"
            })
    void aPageInTwoLanguagesIsTheSame(String page) {
        String english = Repository.read(page + ".md");
        String chinese = Repository.read(page + ".zh-CN.md");

        assertThat(shape(chinese)).isEqualTo(shape(english));
        assertThat(codeOf(chinese)).isEqualTo(codeOf(english));
    }

    /** The levels of the headings, and where tables have how many rows. */
    private static List<String> shape(String document) {
        return CODE_BLOCK
                .matcher(document)
                .replaceAll("")
                .lines()
                .filter(line -> line.matches("(#{1,6} |\\|).*"))
                .map(line -> line.startsWith("|") ? "row" : line.replaceAll("[^#].*", ""))
                .toList();
    }

    private static List<String> codeOf(String document) {
        return CODE_BLOCK.matcher(document).results().map(MatchResult::group).toList();
    }

    @ParameterizedTest
    @ValueSource(strings = {"README.md", "README.zh-CN.md"})
    void theReadmeNamesTheVersionOfTheBuild(String readme) {
        String pom = Repository.read("pom.xml");
        String version = pom.substring(pom.indexOf("<version>"), pom.indexOf("</version>"));

        assertThat(Repository.read(readme)).contains(version);
    }

    /** Maven stops at a dependency that has no version, or that is not published. */
    @Test
    void everyDependencyCanBePasted() throws Exception {
        String version = xml(Repository.read("pom.xml"), "//*[local-name() = 'version']");
        String bom = Repository.read("lockstep-bom/pom.xml");
        Set<String> shown = new TreeSet<>();
        Set<String> named = new TreeSet<>();
        for (Path page : Repository.documents()) {
            TO_ADD.matcher(Repository.read(page)).results().forEach(found -> named.add(found.group(1)));
            for (MatchResult found :
                    DEPENDENCY.matcher(Repository.read(page)).results().toList()) {
                String artifact = xml(found.group(), "/dependency/artifactId");
                if (!artifact.startsWith("lockstep")) {
                    assertThat(found.group()).as(Repository.name(page)).contains("<version>");
                    continue;
                }
                assertThat(xml(found.group(), "concat(/dependency/groupId, ':', /dependency/version)"))
                        .as("%s in %s", artifact, Repository.name(page))
                        .isEqualTo("dev.lockstep:" + version);
                assertThat(bom).contains("<artifactId>" + artifact + "</artifactId>");
                shown.add(artifact);
            }
        }
        assertThat(shown).containsAll(named);
    }

    private static String xml(String text, String path) throws XPathExpressionException {
        return XPathFactory.newDefaultInstance().newXPath().evaluate(path, new InputSource(new StringReader(text)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"README.md", "README.zh-CN.md"})
    void everyFigureOfTheReadmeIsOnThePageThatItLinks(String readme) {
        List<MatchResult> rows =
                MEASURED.matcher(Repository.read(readme)).results().toList();

        assertThat(rows).isNotEmpty();
        for (MatchResult row : rows) {
            assertThat(numbers(Repository.read(row.group(1)))).as(row.group()).containsAll(numbers(row.group(2)));
        }
    }

    @Test
    void everyPageOfMeasurementsIsListedAndNamesItsDateCommitAndMachine() {
        Path folder = Repository.ROOT.resolve("docs/evidence");
        Path index = folder.resolve("README.md");
        List<Path> pages = Repository.documents().stream()
                .filter(page -> page.startsWith(folder) && !page.equals(index))
                .toList();

        assertThat(pages)
                .isNotEmpty()
                .isSubsetOf(links(index).stream().map(Link::file).toList());
        assertThat(pages)
                .allSatisfy(page -> assertThat(Repository.read(page))
                        .containsPattern("on \\d{4}-\\d\\d-\\d\\d, at commit \\p{XDigit}{7,}\\.\nMachine: \\w")
                        .doesNotContain("-->\n<!-- end -->"));
    }

    private static List<String> numbers(String text) {
        return NUMBER.matcher(text).results().map(MatchResult::group).toList();
    }

    @ParameterizedTest
    @ValueSource(strings = {"docs/operate.md", "docs/operate.zh-CN.md"})
    void everyRuleOfTheDoctorIsListed(String page) {
        List<String> codes = Repository.mainSources().stream()
                .flatMap(file -> RULE.matcher(Repository.read(file)).results())
                .map(rule -> "`" + rule.group(1) + "`")
                .toList();

        assertThat(codes).contains("`no-primary`", "`no-fence`");
        assertThat(Repository.read(page)).contains(codes);
    }

    @Test
    void everyGuaranteeHasExceptionsAndAMechanism() {
        String guarantees = Repository.read("docs/guarantees.md");

        assertThat(promises(guarantees)).allMatch(promise -> promise.contains("**Exceptions**"));
        assertThat(promises(Repository.read("docs/internals/mechanisms.md")).stream()
                        .map(DocumentsTest::firstLine))
                .containsExactlyElementsOf(promises(guarantees).stream()
                        .map(DocumentsTest::firstLine)
                        .toList());
    }

    private static List<String> promises(String page) {
        return Stream.of(page.split("\n## \\d+\\. ", -1)).skip(1).toList();
    }

    private static String firstLine(String text) {
        return text.lines().findFirst().orElseThrow();
    }

    @Test
    void everyGuaranteeNamesTestsThatExist() {
        Path document = Repository.ROOT.resolve("docs/internals/mechanisms.md");
        List<String> missing = new ArrayList<>();
        int named = 0;
        for (Link link : links(document)) {
            var name = TEST_NAME.matcher(link.text());
            if (name.find()) {
                named++;
                boolean exists = link.file().endsWith(name.group(1) + ".java")
                        && Files.exists(link.file())
                        && Repository.read(link.file()).contains(" void " + name.group(2) + "(");
                if (!exists) {
                    missing.add(link.toString());
                }
            }
        }
        assertThat(missing).isEmpty();
        assertThat(TEST_NAME.matcher(Repository.read(document)).results())
                .as("every test is named in a link")
                .hasSize(named);
        assertThat(promises(Repository.read(document))).isNotEmpty().allMatch(TEST_NAME.asPredicate());
    }

    @Test
    void everyOptionIsInTheList() {
        String list = Repository.read("docs/options.md");
        List<String> missing = new ArrayList<>();
        for (Class<?> type :
                List.of(Deployment.Builder.class, Lockstep.Builder.class, View.class, NearCacheSpec.class)) {
            String page = type == View.class ? Repository.read("docs/client.md") : list;
            for (Method method : type.getDeclaredMethods()) {
                boolean counts = Modifier.isPublic(method.getModifiers())
                        && !method.isSynthetic()
                        && !method.getName().equals("toString");
                if (counts && !page.contains("`" + method.getName() + "(")) {
                    missing.add(type.getName() + "." + method.getName());
                }
            }
        }
        for (String option : uriOptions()) {
            if (!list.contains("`" + option + "`") && !list.contains("`" + option + "=")) {
                missing.add("?" + option);
            }
        }
        assertThat(missing).isEmpty();
    }

    @Test
    void everySettingOfACacheInFrontOfADatabaseIsInItsPage() {
        String page = Repository.read("docs/database.md") + Repository.read("docs/follow.md");
        assertThat(Stream.of(CacheSpec.class.getDeclaredMethods())
                        .filter(method -> Modifier.isPublic(method.getModifiers()))
                        .map(Method::getName)
                        .filter(name -> !name.equals("toString") && !page.contains("`" + name + "(")))
                .isEmpty();
    }

    /** The message for an unknown option lists those that are known. */
    private static List<String> uriOptions() {
        String message = String.valueOf(catchThrowable(() -> Deployment.parse("redis://127.0.0.1?nosuch=1"))
                .getMessage());
        String known = message.substring(message.indexOf("valid options are ") + "valid options are ".length());
        List<String> options = List.of(known.split(", ", -1));
        assertThat(options).contains("timeout", "socketTimeout");
        return options;
    }
}
