package dev.lockstep.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import picocli.CommandLine.Option;

/** The options that select keys. Without them, all keys are selected. */
final class KeyChoice {

    @Option(
            names = {"--include", "--match"},
            paramLabel = "PATTERN",
            description =
                    "Only keys that match this pattern, such as 'user:*'. A byte can be written as \\xHH. Can be repeated.",
            order = 3)
    private List<String> include = new ArrayList<>();

    @Option(
            names = "--exclude",
            paramLabel = "PATTERN",
            description = "No keys that match this pattern. Can be repeated.",
            order = 4)
    private List<String> exclude = new ArrayList<>();

    @Option(
            names = "--databases",
            paramLabel = "N",
            split = ",",
            description = "Numbers of databases. Default: all that have keys.",
            order = 5)
    private Set<Integer> databases = new TreeSet<>();

    String[] include() {
        return include.toArray(String[]::new);
    }

    String[] exclude() {
        return exclude.toArray(String[]::new);
    }

    boolean isByPattern() {
        return !include.isEmpty() || !exclude.isEmpty();
    }

    Set<Integer> databases() {
        return databases;
    }
}
