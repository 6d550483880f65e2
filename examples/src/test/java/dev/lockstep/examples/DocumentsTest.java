package dev.lockstep.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.View;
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
import org.junit.jupiter.params.provider.MethodSource;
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
    private static final Pattern MANUAL_PATH = Pattern.compile("docs/[\\w/.-]+\\.md(?:#[a-z-]+)?");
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

        boolean exists() {
            return Files.exists(file())
                    && (anchor().isEmpty() || anchors(file()).contains(anchor()));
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
                if (!link.exists()) {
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
                "docs/guides/client.md",
                "docs/guides/database-cache.md",
                "docs/guides/replica-reads.md",
                "docs/guides/testing.md",
                "docs/reference/client.md",
                "docs/reference/database.md",
                "docs/reference/spring.md"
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
    @MethodSource("chinesePages")
    void aPageInTwoLanguagesIsTheSame(String page) {
        String english = Repository.read(page.replaceFirst("zh-CN/|\\.zh-CN", ""));
        String chinese = Repository.read(page);

        assertThat(shape(chinese)).isEqualTo(shape(english));
        assertThat(codeOf(chinese)).isEqualTo(codeOf(english));
    }

    static Stream<String> chinesePages() {
        return Stream.concat(Stream.of("README.zh-CN.md"), pagesIn("docs/zh-CN/").stream());
    }

    private static List<String> pagesIn(String folder) {
        return Repository.documents().stream()
                .map(Repository::name)
                .filter(page -> page.startsWith(folder))
                .toList();
    }

    /** The site's navigation is made from these two pages. */
    @ParameterizedTest
    @ValueSource(strings = {"docs/README.md", "docs/zh-CN/README.md"})
    void theIndexListsEveryPage(String index) {
        List<String> listed = links(Repository.ROOT.resolve(index)).stream()
                .map(link -> Repository.name(link.file()).replace("zh-CN/", ""))
                .toList();

        assertThat(listed)
                .containsAll(pagesIn("docs/guides/"))
                .containsAll(pagesIn("docs/reference/"))
                .containsAll(pagesIn("docs/internals/"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"jetcache", "opentelemetry"})
    void aRecipeShowsThePropertiesThatAreTested(String name) {
        assertThat(Repository.read("docs/guides/" + name + ".md"))
                .contains(Repository.read(".ci/projects/" + name + "/src/test/resources/application.properties"));
    }

    @Test
    void everyGuideIsTranslated() {
        assertThat(pagesIn("docs/zh-CN/guides/"))
                .isNotEmpty()
                .map(page -> page.replace("zh-CN/", ""))
                .isEqualTo(pagesIn("docs/guides/"));
    }

    @Test
    void everyPathThatAMessagePrintsLeadsToItsText() {
        Stream<String> paths = Stream.concat(Repository.mainSources().stream(), Repository.englishBundles().stream())
                .flatMap(file -> MANUAL_PATH.matcher(Repository.read(file)).results())
                .map(MatchResult::group);

        assertThat(paths.map(path -> new Link(Repository.ROOT.resolve("README.md"), path, path)))
                .allMatch(Link::exists);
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
        return CODE_BLOCK
                .matcher(document)
                .results()
                .map(MatchResult::group)
                .map(block -> block.startsWith("```mermaid") ? "a diagram, whose labels are translated" : block)
                .toList();
    }

    @ParameterizedTest
    @ValueSource(strings = {"README.md", "README.zh-CN.md"})
    void theReadmeNamesTheVersionOfTheBuild(String readme) {
        String pom = Repository.read("pom.xml");
        String version = pom.substring(pom.indexOf("<version>"), pom.indexOf("</version>"));

        assertThat(Repository.read(readme)).contains(version.substring("<version>".length()));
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
                    // Spring Boot manages the versions of its own starters.
                    assertThat(found.group())
                            .as(Repository.name(page))
                            .containsAnyOf("<version>", "spring-boot-starter");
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
    @ValueSource(strings = {"docs/reference/doctor.md", "docs/zh-CN/reference/doctor.md"})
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
        String guarantees = Repository.read("docs/reference/conditions.md");

        assertThat(promises(guarantees))
                .allMatch(Pattern.compile("\\*\\*(Scope|Needs|Risks|Rare risks)\\*\\*")
                        .asPredicate());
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
    void everyMethodOfAViewIsInTheClientsPage() {
        assertThat(Repository.read("docs/reference/client.md"))
                .contains(Stream.of(View.class.getDeclaredMethods())
                        .filter(method -> Modifier.isPublic(method.getModifiers()) && !method.isSynthetic())
                        .map(Method::getName)
                        .filter(name -> !name.equals("toString"))
                        .map(name -> "`" + name + "(")
                        .toList());
    }
}
