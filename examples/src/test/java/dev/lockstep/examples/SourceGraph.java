package dev.lockstep.examples;

import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Which files of a module name which. It reads the code as a person does, without comments and strings. */
final class SourceGraph {

    private static final Pattern NO_CODE = Pattern.compile(
            "\"\"\".*?\"\"\"|\"(?:\\\\.|[^\"\\\\]++)*+\"|'(?:\\\\.|[^'\\\\])++'|//[^\n]*|/\\*.*?\\*/", Pattern.DOTALL);
    private static final Pattern IMPORT = Pattern.compile("^import (?:static )?([\\w.]+);", Pattern.MULTILINE);
    private static final Pattern DECLARED = Pattern.compile("\\b(?:class|interface|record|enum) (\\w+)");
    private static final Pattern NAME = Pattern.compile("(?<![\\w.])([A-Z]\\w*)");

    /** For each top-level type, the others that its file names. */
    final Map<String, Set<String>> names = new TreeMap<>();

    /** @param sources the text of each file, by the full name of its type */
    SourceGraph(Map<String, String> sources) {
        sources.forEach((type, source) -> {
            Set<String> named = namedBy(type, NO_CODE.matcher(source).replaceAll(" "));
            named.retainAll(sources.keySet());
            named.remove(type);
            names.put(type, named);
        });
    }

    static List<SourceGraph> ofModules() {
        Map<String, Map<String, String>> modules = new HashMap<>();
        for (Path file : Repository.mainSources()) {
            String[] parts = Repository.name(file).split("/src/main/java/", -1);
            modules.computeIfAbsent(parts[0], module -> new HashMap<>())
                    .put(parts[1].replace(".java", "").replace('/', '.'), Repository.read(file));
        }
        return modules.values().stream().map(SourceGraph::new).toList();
    }

    private static Set<String> namedBy(String type, String code) {
        Set<String> named = new TreeSet<>();
        Set<String> neighbours = found(NAME, code);
        neighbours.removeAll(found(DECLARED, code));
        for (String imported : found(IMPORT, code)) {
            int dot = imported.lastIndexOf('.');
            named.add(imported);
            named.add(imported.substring(0, dot)); // if it is a member
            neighbours.remove(imported.substring(dot + 1));
        }
        neighbours.forEach(name -> named.add(type.substring(0, type.lastIndexOf('.') + 1) + name));
        return named;
    }

    private static Set<String> found(Pattern pattern, String code) {
        return pattern.matcher(code)
                .results()
                .map(match -> match.group(1))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** The groups of files in which each file leads to each other one. */
    Set<Set<String>> circles() {
        Map<String, Set<String>> reached = new HashMap<>();
        names.keySet().forEach(type -> reached.put(type, reachedFrom(type)));
        return names.keySet().stream()
                .map(type -> reached.get(type).stream()
                        .filter(other -> reached.get(other).contains(type))
                        .collect(Collectors.toSet()))
                .filter(circle -> !circle.isEmpty())
                .collect(Collectors.toSet());
    }

    private Set<String> reachedFrom(String type) {
        Set<String> reached = new TreeSet<>();
        for (Deque<String> open = new ArrayDeque<>(List.of(type)); !open.isEmpty(); ) {
            names.get(open.pop()).stream().filter(reached::add).forEach(open::push);
        }
        return reached;
    }
}
