package dev.lockstep.examples;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePath;
import com.sun.source.util.Trees;
import japicmp.cmp.JApiCmpArchive;
import japicmp.cmp.JarArchiveComparator;
import japicmp.cmp.JarArchiveComparatorOptions;
import japicmp.model.JApiBehavior;
import japicmp.model.JApiChangeStatus;
import japicmp.model.JApiClass;
import japicmp.model.JApiCompatibility;
import japicmp.model.JApiParameter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Whether what was written against a released version still compiles and still runs. With {@code -Dlockstep.release=0.2.0}
 * the present API is recorded as that of 0.2.0.
 */
class ReleasedApiTest {

    /** The sentence by which the Javadoc of an enum or of a sealed type allows it to grow. */
    private static final String MAY_GROW =
            "Later releases may add to this type, so a {@code switch} over it needs a {@code default}.";

    private static final Path RELEASED = Repository.ROOT.resolve("examples/src/test/resources/released");

    /** A folder of each module that goes to Maven Central, which is every module that the release does not exclude. */
    private static List<Path> published(String folder) {
        List<String> excluded = elements("lockstep-bom/pom.xml", "excludeArtifact");
        return elements("pom.xml", "module").stream()
                .filter(module -> !excluded.contains(module.replace('/', '-')) && !module.equals("lockstep-bom"))
                .map(module -> Repository.ROOT.resolve(module).resolve(folder))
                .toList();
    }

    private static List<String> elements(String pom, String name) {
        return Pattern.compile("<" + name + ">(.*?)</")
                .matcher(Repository.read(pom))
                .results()
                .map(element -> element.group(1))
                .toList();
    }

    private static byte[] today() throws IOException {
        return ApiStubs.of(published("target/classes"));
    }

    static List<Path> releases() throws IOException {
        String present = System.getProperty("lockstep.release", "");
        if (!present.isEmpty()) {
            Files.write(RELEASED.resolve(present + ".jar"), today());
        }
        try (Stream<Path> files = Files.list(RELEASED)) {
            return files.sorted().toList();
        }
    }

    @ParameterizedTest
    @MethodSource("releases")
    void nothingThatWasReleasedIsGoneOrHasGrown(Path release) throws IOException {
        byte[] released = Files.readAllBytes(release);
        byte[] today = today();
        assertThat(broken(released, today))
                .as(
                        "What programs written against %s rely on. Keep it, @Deprecated, and let it hand over to what"
                                + " takes its place; what is new in an interface needs a default",
                        release.getFileName())
                .isEmpty();
        assertThat(grown(released, today, published("src/main/java")))
                .as(
                        "Enums and sealed types of %s. A switch over all their cases would no longer compile, or would"
                                + " throw. Give what is new a type of its own. Only if the Javadoc says \"%s\" may a type grow",
                        release.getFileName(), MAY_GROW)
                .isEmpty();
    }

    @Test
    void aTypeMayGrowOnlyIfItsOwnJavadocSaysSo(@TempDir Path temp) throws IOException {
        String source = """
                /** MAY_GROW */
                public interface Api {
                    enum Closed { A {}, %1$s }
                    /** A choice. MAY_GROW */
                    enum Open { A, %1$s }
                    sealed interface Shape {}
                    /** MAY_GROW */
                    sealed interface OpenShape {}
                    %2$s interface Unsealed {}
                    record Circle() implements Shape, OpenShape, Unsealed {}
                }
                """.replace("MAY_GROW", MAY_GROW.replace(", ", ",\n * "));
        byte[] released = compiled(temp.resolve("released"), source.formatted("", "sealed"));
        Path later = temp.resolve("later");
        byte[] today =
                compiled(later, source.formatted("B", "") + "record Hidden() implements Api.Shape, Api.OpenShape {}");

        assertThat(grown(released, released, List.of(later))).isEmpty();
        assertThat(grown(released, today, List.of(later)))
                .containsExactly(
                        "Api$Closed has got B", "Api$Shape has got Hidden", "Api$Unsealed has got any subtype");
    }

    private static byte[] compiled(Path folder, String source) throws IOException {
        Path file = Files.writeString(Files.createDirectory(folder).resolve("Api.java"), source);
        assertThat(ToolProvider.getSystemJavaCompiler()
                        .run(null, null, null, "-proc:none", "-cp", folder.toString(), file.toString()))
                .isZero();
        return ApiStubs.of(List.of(folder));
    }

    /** To japicmp a new constant or subtype is a harmless addition. */
    private static Set<String> grown(byte[] released, byte[] today, List<Path> sources) throws IOException {
        Map<String, List<String>> now = ApiStubs.cases(today);
        Set<String> grown = new TreeSet<>();
        for (Map.Entry<String, List<String>> then : ApiStubs.cases(released).entrySet()) {
            for (String one : now.getOrDefault(then.getKey(), List.of("any subtype"))) {
                if (!then.getValue().contains(one)
                        && !javadoc(then.getKey(), sources).contains(MAY_GROW)) {
                    grown.add(then.getKey() + " has got " + one);
                }
            }
        }
        return grown;
    }

    /** The Javadoc of a type such as {@code a.Outer$Inner}, on one line. */
    private static String javadoc(String type, List<Path> sources) throws IOException {
        List<String> names = List.of(type.substring(type.lastIndexOf('.') + 1).split("\\$"));
        String file = type.replaceFirst("\\$.*", "").replace('.', '/') + ".java";
        Path source = sources.stream()
                .map(folder -> folder.resolve(file))
                .filter(Files::exists)
                .findFirst()
                .orElseThrow();
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, UTF_8)) {
            JavacTask task =
                    (JavacTask) compiler.getTask(null, files, null, null, null, files.getJavaFileObjects(source));
            CompilationUnitTree unit = task.parse().iterator().next();
            TreePath path = new TreePath(unit);
            List<? extends Tree> members = unit.getTypeDecls();
            for (String name : names) {
                ClassTree found = (ClassTree) members.stream()
                        .filter(member -> member instanceof ClassTree each
                                && each.getSimpleName().contentEquals(name))
                        .findFirst()
                        .orElseThrow();
                path = new TreePath(path, found);
                members = found.getMembers();
            }
            return Objects.toString(Trees.instance(task).getDocComment(path), "")
                    .replaceAll("\\s+", " ");
        }
    }

    static Set<String> broken(byte[] released, byte[] today) {
        JarArchiveComparatorOptions options = new JarArchiveComparatorOptions();
        options.setClassPathMode(JarArchiveComparatorOptions.ClassPathMode.TWO_SEPARATE_CLASSPATHS);
        options.getIgnoreMissingClasses().setIgnoreAllMissingClasses(true);
        options.setNoAnnotations(true);
        Set<String> broken = new TreeSet<>();
        new JarArchiveComparator(options)
                .compare(new JApiCmpArchive(released, "", "released"), new JApiCmpArchive(today, "", "today"))
                .forEach(type -> addType(type, broken));
        return broken;
    }

    private static void addType(JApiClass type, Set<String> broken) {
        String name = type.getFullyQualifiedName();
        add(name, type, broken);
        if (type.getChangeStatus() == JApiChangeStatus.REMOVED) {
            return; // with all that it had
        }
        add(name + " and its superclass", type.getSuperclass(), broken);
        type.getInterfaces().forEach(each -> add(name + " is a " + each.getFullyQualifiedName(), each, broken));
        type.getFields().forEach(field -> add(name + "." + field.getName(), field, broken));
        type.getConstructors().forEach(constructor -> addCode("new " + name, constructor, broken));
        type.getMethods().forEach(method -> {
            addCode(name + "." + method.getName(), method, broken);
            add(name + "." + method.getName() + "()", method.getReturnType(), broken);
        });
    }

    private static void addCode(String name, JApiBehavior code, Set<String> broken) {
        List<JApiParameter> parameters = code.getParameters();
        String call =
                name + parameters.stream().map(JApiParameter::getType).collect(Collectors.joining(", ", "(", ")"));
        add(call, code, broken);
        parameters.forEach(parameter -> add(call, parameter, broken));
    }

    private static void add(String name, JApiCompatibility element, Set<String> broken) {
        element.getCompatibilityChanges().stream()
                .filter(change -> !change.isBinaryCompatible() || !change.isSourceCompatible())
                .map(change -> change.getType().name().toLowerCase(Locale.ROOT).replace('_', ' '))
                .forEach(change -> broken.add(name + ": " + change));
    }
}
