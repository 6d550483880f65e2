package com.example.pair;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Compares the applications under each fault, on new servers each time, and prints Markdown. Exits with 3 if Lockstep is worse than
 * Lettuce for a kind of request, with 2 after a wrong argument, and with 1 if it could not measure.
 */
public final class Availability {

    private static final String USAGE = """
            Usage: examples/spring-boot/run Availability [TOPOLOGY...] [FAULT...] [OPTION...]
              TOPOLOGY      sentinel or cluster; by default both
              FAULT         primary-killed, primary-frozen, replica-killed, rolling-restart, redis-down or
                            database-down; by default all
              --verbose     list each failed or slow request on stderr
              -DNAME=VALUE  a further Spring property of all applications, such as spring.data.redis.timeout=500ms""";

    private Availability() {}

    public static void main(String... arguments) {
        List<String> remaining = new ArrayList<>(List.of(arguments));
        List<Topology> topologies = take(remaining, Topology.values());
        List<Fault> faults = take(remaining, Fault.values());
        boolean verbose = remaining.remove("--verbose");
        List<String> properties = new ArrayList<>();
        for (String argument : remaining) {
            if (argument.matches("-D.+=.*")) {
                properties.add(argument.substring(2));
            } else {
                System.err.println("Unknown argument '" + argument + "'.\n" + USAGE);
                System.exit(2);
            }
        }
        int worse = 0;
        for (Topology topology : topologies) {
            for (Fault fault : faults) {
                AvailabilityTable table = measure(topology, fault, properties);
                System.out.println(table.markdown());
                if (verbose) {
                    System.err.print(table.details());
                }
                for (RequestKind kind : table.worseKinds()) {
                    System.err.println("Lockstep is worse: " + table.scenario() + ", " + kind.title);
                    worse++;
                }
            }
        }
        System.out.println("**Rows in which Lockstep is worse than Lettuce: " + worse + ".**");
        System.exit(worse == 0 ? 0 : 3);
    }

    private static AvailabilityTable measure(Topology topology, Fault fault, List<String> properties) {
        String scenario = topology.title + ", " + id(fault).replace('-', ' ');
        System.err.println(scenario + " ...");
        try (Testbed testbed = new Testbed(topology)) {
            testbed.start(properties);
            return new AvailabilityTable(scenario, fault, testbed.loadDuring(fault));
        }
    }

    /** Removes the constants that the arguments name, and returns them. Returns all if they name none. */
    private static <E extends Enum<E>> List<E> take(List<String> arguments, E[] constants) {
        List<E> named = Stream.of(constants)
                .filter(constant -> arguments.contains(id(constant)))
                .toList();
        arguments.removeAll(named.stream().map(Availability::id).toList());
        return named.isEmpty() ? List.of(constants) : named;
    }

    private static String id(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
