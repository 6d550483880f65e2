package dev.lockstep.examples;

import static org.assertj.core.api.Assertions.assertThat;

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
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Whether what was written against a released version still compiles and still runs. With {@code -Dlockstep.release=0.2.0}
 * the present API is recorded as that of 0.2.0.
 */
class ReleasedApiTest {

    /** Those that users have on their class path. */
    private static final List<String> MODULES = List.of(
            "local",
            "topology",
            "client",
            "nearcache",
            "readthrough",
            "sync",
            "doctor",
            "drill",
            "spring-boot-starter",
            "spring-boot-test");

    private static final Path RELEASED = Repository.ROOT.resolve("examples/src/test/resources/released");

    private static byte[] today() throws IOException {
        return ApiStubs.of(MODULES.stream()
                .map(module -> Repository.ROOT.resolve("lockstep-" + module + "/target/classes"))
                .toList());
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
    void nothingThatWasReleasedIsGone(Path release) throws IOException {
        assertThat(broken(Files.readAllBytes(release), today()))
                .as(
                        "What programs written against %s rely on. Keep it, @Deprecated, and let it hand over to what"
                                + " takes its place; what is new in an interface needs a default",
                        release.getFileName())
                .isEmpty();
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
