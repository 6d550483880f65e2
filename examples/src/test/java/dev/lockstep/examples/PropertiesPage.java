package dev.lockstep.examples;

import static dev.lockstep.examples.ParsedSources.members;
import static dev.lockstep.examples.ParsedSources.simpleName;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.LiteralTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ParameterizedTypeTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.TreePath;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.lang.model.element.Modifier;

/**
 * Generates docs/reference/properties.md from the records that Spring Boot binds. Spring's own metadata would not do: it omits the
 * properties of map values, such as those of each cache.
 */
final class PropertiesPage {

    private static final Pattern PROPERTY_NAME =
            Pattern.compile("\\b(?:lockstep|spring)(?:\\.(?:[a-z-]+|NAME))+(?:=[\\w-]+)?");

    private final ParsedSources sources;

    PropertiesPage(ParsedSources sources) {
        this.sources = sources;
    }

    String render() {
        return """
                # Spring Boot properties

                All `lockstep.*` properties of the starter. This page is generated from their Javadoc by `.ci/reference`.

                Most applications set none, or only [`follow=auto`](../guides/database-cache.md) for their caches.
                `NAME` is the name of a cache, or [a pattern](spring.md#caches),
                unless the row says otherwise.
                Give times a unit, because Spring Boot reads `15` as milliseconds.
                """
                + section("Calls and failovers", "LockstepProperties")
                + section("Caches", "LockstepCacheProperties")
                + section("Database caches", "LockstepDatabaseProperties");
    }

    private String section(String heading, String... records) {
        return "\n## " + heading + "\n\n| Property | Meaning |\n|---|---|\n"
                + Stream.of(records)
                        .flatMap(name -> rows("lockstep", sources.type(name)).stream())
                        .collect(Collectors.joining());
    }

    private List<String> rows(String prefix, TreePath record) {
        Map<String, String> meanings = JavadocText.of(sources.trees(), record).parameters();
        List<String> rows = new ArrayList<>();
        for (VariableTree component : boundComponents(record)) {
            String name = prefix + "."
                    + component.getName().toString().replaceAll("[A-Z]", "-$0").toLowerCase(Locale.ROOT);
            Tree type = component.getType();
            if (type instanceof ParameterizedTypeTree map
                    && map.getType().toString().equals("Map")) {
                name += ".NAME";
                type = map.getTypeArguments().get(1);
            }
            Optional<TreePath> declared = declaration(record, type.toString());
            if (declared.isPresent() && declared.get().getLeaf().getKind() == Tree.Kind.RECORD) {
                rows.addAll(rows(name, declared.get()));
            } else {
                String meaning = PROPERTY_NAME
                        .matcher(meanings.get(component.getName().toString()))
                        .replaceAll("`$0`");
                rows.add("| `%s` | %s%s%s |\n"
                        .formatted(
                                name,
                                meaning,
                                declared.map(PropertiesPage::values).orElse(""),
                                defaultOf(component)));
            }
        }
        return rows;
    }

    private static List<? extends VariableTree> boundComponents(TreePath record) {
        for (TreePath member : members(record, MethodTree.class)) {
            MethodTree method = (MethodTree) member.getLeaf();
            if (method.getModifiers().toString().contains("@ConstructorBinding")) {
                return method.getParameters();
            }
        }
        return members(record, VariableTree.class).stream()
                .map(member -> (VariableTree) member.getLeaf())
                .filter(field -> !field.getModifiers().getFlags().contains(Modifier.STATIC))
                .toList();
    }

    /** Finds a type of the project as the compiler would: first among the types nested in the same file. */
    private Optional<TreePath> declaration(TreePath user, String name) {
        TreePath outer = user.getParentPath().getLeaf() instanceof ClassTree ? user.getParentPath() : user;
        return Stream.concat(members(outer, ClassTree.class).stream(), sources.topLevelTypes().stream())
                .filter(type -> simpleName(type).equals(name))
                .findFirst();
    }

    private static String defaultOf(VariableTree component) {
        return component.getModifiers().getAnnotations().stream()
                .filter(annotation -> annotation.getAnnotationType().toString().equals("DefaultValue"))
                .flatMap(annotation -> annotation.getArguments().stream())
                .map(value -> " Default: `" + ((LiteralTree) value).getValue() + "`.")
                .findAny()
                .orElse("");
    }

    private static String values(TreePath enumType) {
        return members(enumType, VariableTree.class).stream()
                .map(member -> (VariableTree) member.getLeaf())
                .filter(field -> field.getType().toString().equals(simpleName(enumType)))
                .map(constant ->
                        constant.getName().toString().toLowerCase(Locale.ROOT).replace('_', '-'))
                .collect(Collectors.joining("`, `", " Values: `", "`."));
    }
}
