package dev.lockstep.watch.internal.web;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.source.tree.BinaryTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.ExpressionTree;
import com.sun.source.tree.LiteralTree;
import com.sun.source.tree.MethodInvocationTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.NewClassTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreeScanner;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/**
 * Finds the English sentences in Java sources, as the templates that sentences.js matches. Whatever is joined to a text, or formatted into
 * it, is a blank: {@code "it has " + n + " keys"} gives {@code it has {} keys}.
 */
final class Sentences extends TreeScanner<Void, Boolean> {

    /** Calls whose texts never reach the page: the log, searches in other texts, and refusals at the start. */
    private static final Pattern UNSHOWN = Pattern.compile("LOG\\.\\w+|Pattern\\.compile|IllegalArgumentException"
            + "|(?s).*\\.(contains|startsWith|endsWith|equals|matches|indexOf|split|replace|replaceAll|replaceFirst)");

    private static final Pattern WORD_BESIDE_A_SPACE = Pattern.compile("[a-z]{2} | [a-z]+\\b");

    private final Pattern calls;
    private final Set<String> found = new LinkedHashSet<>();

    private Sentences(Pattern calls) {
        this.calls = calls;
    }

    /** All sentences of these files. */
    static Set<String> in(List<Path> files) throws IOException {
        return new Sentences(Pattern.compile("")).read(files, true);
    }

    /** Only the sentences that are passed to the methods and constructors whose names match, or that such a method makes. */
    static Set<String> passedTo(String calls, List<Path> files) throws IOException {
        return new Sentences(Pattern.compile("(?s)(.*\\.)?(" + calls + ")")).read(files, false);
    }

    private Set<String> read(List<Path> files, boolean shown) throws IOException {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        try (StandardJavaFileManager manager = compiler.getStandardFileManager(null, null, UTF_8)) {
            JavacTask task = (JavacTask)
                    compiler.getTask(null, manager, null, null, null, manager.getJavaFileObjectsFromPaths(files));
            for (CompilationUnitTree unit : task.parse()) {
                scan(unit, shown);
            }
        }
        return found;
    }

    @Override
    public Void visitMethod(MethodTree method, Boolean shown) {
        return super.visitMethod(
                method, shown || calls.matcher(method.getName()).matches());
    }

    @Override
    public Void visitMethodInvocation(MethodInvocationTree call, Boolean shown) {
        scan(call.getMethodSelect(), shown);
        return scan(call.getArguments(), isShown(call.getMethodSelect(), shown));
    }

    @Override
    public Void visitNewClass(NewClassTree call, Boolean shown) {
        scan(call.getClassBody(), shown);
        return scan(call.getArguments(), isShown(call.getIdentifier(), shown));
    }

    private boolean isShown(Tree callee, boolean shown) {
        String name = callee.toString();
        return calls.matcher(name).matches() || (shown && !UNSHOWN.matcher(name).matches());
    }

    @Override
    public Void visitBinary(BinaryTree tree, Boolean shown) {
        return tree.getKind() == Tree.Kind.PLUS ? note(tree, shown) : super.visitBinary(tree, shown);
    }

    @Override
    public Void visitLiteral(LiteralTree tree, Boolean shown) {
        return tree.getValue() instanceof String ? note(tree, shown) : null;
    }

    /** A part that begins or ends in the middle of a sentence gets a blank for the rest. */
    private Void note(ExpressionTree tree, boolean shown) {
        String text = template(tree, shown).replaceAll("%[,.\\d]*[sdf]", "{}").replace("%%", "%");
        for (String part : text.split("\n|(?<=\\.) ", -1)) {
            String sentence = part.replaceFirst("[.:]$", "")
                    .replaceFirst("^(?=[ ,;:])", "{}")
                    .replaceFirst(" $", " {}")
                    .replaceAll("(\\{})+", "{}");
            if (shown && WORD_BESIDE_A_SPACE.matcher(sentence).find()) {
                found.add(sentence);
            }
        }
        return null;
    }

    private String template(ExpressionTree tree, boolean shown) {
        if (tree instanceof BinaryTree sum && sum.getKind() == Tree.Kind.PLUS) {
            return template(sum.getLeftOperand(), shown) + template(sum.getRightOperand(), shown);
        }
        if (tree instanceof LiteralTree literal && literal.getValue() instanceof String text) {
            return text;
        }
        scan(tree, shown);
        return "{}";
    }
}
