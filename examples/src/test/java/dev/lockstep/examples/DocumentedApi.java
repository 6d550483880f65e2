package dev.lockstep.examples;

import com.sun.source.tree.BlockTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.IdentifierTree;
import com.sun.source.tree.MemberSelectTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ModifiersTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.TreePath;
import com.sun.source.util.TreePathScanner;
import com.sun.source.util.Trees;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import javax.lang.model.element.Modifier;

/** What the published Javadoc shows. It is read from the sources, since class files have no comments and Spring is not on this class path. */
final class DocumentedApi {

    private final Pattern excludedPackages;
    private final Trees trees;
    /** The public top-level types, by their full names. */
    private final Map<String, TreePath> types = new TreeMap<>();

    /** @param excludePackageNames in the syntax of the Maven plugin's setting */
    DocumentedApi(String excludePackageNames, List<String> sources) {
        excludedPackages = Pattern.compile(
                excludePackageNames.replace(".", "\\.").replace("*", ".*").replace(':', '|'));
        ParsedSources parsed = ParsedSources.of(sources);
        trees = parsed.trees();
        for (TreePath type : parsed.topLevelTypes()) {
            if (((ClassTree) type.getLeaf()).getModifiers().getFlags().contains(Modifier.PUBLIC)) {
                types.put(type.getCompilationUnit().getPackageName() + "." + ParsedSources.simpleName(type), type);
            }
        }
    }

    static DocumentedApi read() {
        return new DocumentedApi(
                Repository.read("pom.xml").split("</?excludePackageNames>", -1)[1],
                Repository.mainSources().stream()
                        .filter(file -> !Repository.name(file).contains("/internal/"))
                        .filter(file -> !Repository.read(Repository.name(file).replaceFirst("src/main/.*", "pom.xml"))
                                .contains("<maven.javadoc.skip>true"))
                        .map(Repository::read)
                        .toList());
    }

    Set<String> exposedInternals() {
        Set<String> exposed = new TreeSet<>();
        types.forEach((name, path) -> {
            if (!isLeftOut(name)) {
                namedInSignatures(path).stream()
                        .filter(this::isLeftOut)
                        .forEach(other -> exposed.add(name + " names " + other));
            }
        });
        return exposed;
    }

    private boolean isLeftOut(String name) {
        return excludedPackages
                        .matcher(name.substring(0, name.lastIndexOf('.')))
                        .matches()
                || (types.containsKey(name) && isHidden(types.get(name)));
    }

    private boolean isHidden(TreePath declaration) {
        return comment(declaration).contains("@hidden");
    }

    private String comment(TreePath declaration) {
        return Objects.toString(trees.getDocComment(declaration), "").strip();
    }

    private Set<String> namedInSignatures(TreePath type) {
        CompilationUnitTree unit = type.getCompilationUnit();
        Map<String, String> imports = new HashMap<>();
        unit.getImports().forEach(line -> {
            MemberSelectTree name = (MemberSelectTree) line.getQualifiedIdentifier();
            imports.put(name.getIdentifier().toString(), name.toString());
        });
        Set<String> named = new TreeSet<>();
        new TreePathScanner<Void, Void>() {
            @Override
            public Void visitClass(ClassTree nested, Void unused) {
                return isShown(nested.getModifiers()) ? super.visitClass(nested, unused) : null;
            }

            @Override
            public Void visitMethod(MethodTree method, Void unused) {
                return isShown(method.getModifiers()) ? super.visitMethod(method, unused) : null;
            }

            @Override
            public Void visitVariable(VariableTree variable, Void unused) {
                boolean component = parentKind() == Tree.Kind.RECORD
                        && !variable.getModifiers().getFlags().contains(Modifier.STATIC);
                boolean parameter = parentKind() == Tree.Kind.METHOD;
                return component || parameter || isShown(variable.getModifiers())
                        ? scan(variable.getType(), unused)
                        : null;
            }

            @Override
            public Void visitBlock(BlockTree body, Void unused) {
                return null;
            }

            @Override
            public Void visitModifiers(ModifiersTree annotations, Void unused) {
                return null;
            }

            @Override
            public Void visitIdentifier(IdentifierTree name, Void unused) {
                named.add(imports.getOrDefault(name.toString(), unit.getPackageName() + "." + name));
                return null;
            }

            private boolean isShown(ModifiersTree modifiers) {
                Set<Modifier> flags = modifiers.getFlags();
                return !isHidden(getCurrentPath())
                        && (flags.contains(Modifier.PUBLIC)
                                || flags.contains(Modifier.PROTECTED)
                                || (parentKind() == Tree.Kind.INTERFACE && !flags.contains(Modifier.PRIVATE)));
            }

            private Tree.Kind parentKind() {
                return getCurrentPath().getParentPath().getLeaf().getKind();
            }
        }.scan(type, null);
        return named;
    }
}
