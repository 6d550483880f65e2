package dev.lockstep.bench;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The command-line options of a benchmark.
 *
 * @param numbers the value of each option
 * @param out the folder for its files; null for none
 * @param command the command line that repeats the run
 */
record Options(Map<String, Integer> numbers, @Nullable Path out, String command) {

    private static final String OUT = "--out";

    /**
     * An option that takes a number.
     *
     * @param option its name, such as {@code --rounds}
     * @param defaultValue its default
     * @param min its lowest value
     */
    record Spec(String option, String description, int defaultValue, int min) {}

    /** The options that most benchmarks share, and then those of one benchmark. */
    static List<Spec> roundSpecs(int rounds, int millis, int warmups, Spec... additional) {
        List<Spec> all = new ArrayList<>(List.of(
                new Spec("--rounds", "measured rounds per workload and client", rounds, 1),
                new Spec("--millis", "duration of each round, in milliseconds", millis, 1),
                new Spec("--warmups", "warm-up rounds, not measured", warmups, 0)));
        all.addAll(List.of(additional));
        return all;
    }

    /** Reads the command line of {@code benchmark}. On wrong usage it prints the reason, and exits with code 2. */
    static Options parse(Class<?> benchmark, List<Spec> specs, String... arguments) {
        try {
            return read(benchmark, specs, arguments);
        } catch (IllegalArgumentException e) {
            System.err.println(e.getMessage());
            System.exit(2);
            throw e;
        }
    }

    /** @throws IllegalArgumentException with the mistake and the usage text */
    static Options read(Class<?> benchmark, List<Spec> specs, String... arguments) {
        String baseCommand = "java -cp lockstep-bench/target/lockstep-bench.jar " + benchmark.getName();
        Map<String, Spec> byName = new LinkedHashMap<>();
        Map<String, Integer> numbers = new LinkedHashMap<>();
        for (Spec each : specs) {
            byName.put(each.option(), each);
            numbers.put(each.option(), each.defaultValue());
        }
        Path out = null;
        for (int i = 0; i < arguments.length; i += 2) {
            String value = i + 1 < arguments.length ? arguments[i + 1] : "nothing";
            Spec option = byName.get(arguments[i]);
            if (arguments[i].equals(OUT) && i + 1 < arguments.length) {
                out = Path.of(value);
            } else if (option == null) {
                throw new IllegalArgumentException(
                        "Unknown option " + arguments[i] + " " + value + "\n" + usage(baseCommand, specs));
            } else {
                numbers.put(option.option(), number(option, value, usage(baseCommand, specs)));
            }
        }
        String command = arguments.length == 0 ? baseCommand : baseCommand + " " + String.join(" ", arguments);
        return new Options(numbers, out, command);
    }

    private static int number(Spec option, String text, String usage) {
        if (!text.matches("0|[1-9][0-9]{0,6}") || Integer.parseInt(text) < option.min()) {
            throw new IllegalArgumentException(
                    option.option() + " expects a number of at least " + option.min() + ", got " + text + "\n" + usage);
        }
        return Integer.parseInt(text);
    }

    private static String usage(String baseCommand, List<Spec> specs) {
        List<String> lines = new ArrayList<>(List.of("Usage: " + baseCommand + " [OPTION VALUE]..."));
        for (Spec each : specs) {
            lines.add("  %-12s %s (%d)".formatted(each.option() + " N", each.description(), each.defaultValue()));
        }
        lines.add("  %-12s %s".formatted(OUT + " DIR", "write the results as JSON and an SVG chart to this directory"));
        return String.join("\n", lines);
    }

    /** The number and length of the rounds, in words. */
    String describeRounds() {
        return number("--rounds") + " rounds"
                + (numbers.containsKey("--millis") ? " of " + number("--millis") + " ms each" : "");
    }

    int number(String option) {
        Integer number = numbers.get(option);
        if (number == null) {
            throw new IllegalArgumentException("Unknown option " + option);
        }
        return number;
    }
}
