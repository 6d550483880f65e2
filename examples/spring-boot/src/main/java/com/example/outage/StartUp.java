package com.example.outage;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** How long {@link SmallApplication} takes to start with the starter, beside one that has only that of Spring Data Redis. */
public final class StartUp {

    private static final int STARTS = 10;
    private static final Pattern TIMES = Pattern.compile("times (\\d+) (\\d+) (\\d+) (\\d+)");

    private StartUp() {}

    public static void main(String... arguments) throws IOException, InterruptedException {
        String all = System.getProperty("java.class.path");
        String without = Arrays.stream(all.split(File.pathSeparator))
                .filter(file -> !Path.of(file).getFileName().toString().startsWith("lockstep-"))
                .collect(Collectors.joining(File.pathSeparator));
        List<List<Long>> lockstep = new ArrayList<>();
        List<List<Long>> plain = new ArrayList<>();
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            start(all, redis); // reads the files once
            start(without, redis);
            for (int turn = 0; turn < STARTS; turn++) {
                lockstep.add(start(all, redis));
                plain.add(start(without, redis));
            }
        }
        System.out.println("| Median of " + STARTS
                + " starts, in ms | Started | CPU time until then | First reply from Redis | CPU time until then |");
        System.out.println("|---|---|---|---|---|");
        print("spring-boot-starter-data-redis", plain);
        print("lockstep-spring-boot-starter", lockstep);
    }

    private static List<Long> start(String classPath, LocalDeployment redis) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        classPath,
                        SmallApplication.class.getName(),
                        "--spring.config.name=none", // not the shop's
                        "--server.port=0",
                        "--server.tomcat.basedir=" + System.getProperty("server.tomcat.basedir"),
                        "--server.address=127.0.0.1",
                        "--spring.data.redis.port=" + redis.primary().port())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        Matcher times = TIMES.matcher(output);
        if (process.waitFor() != 0 || !times.find()) {
            throw new IOException("The application did not start: " + output);
        }
        return IntStream.rangeClosed(1, times.groupCount())
                .mapToObj(group -> Long.parseLong(times.group(group)))
                .toList();
    }

    private static void print(String name, List<List<Long>> starts) {
        System.out.println(IntStream.range(0, starts.getFirst().size())
                .mapToObj(column -> median(starts.stream().map(times -> times.get(column))))
                .map(median -> String.format(Locale.ROOT, "%,d", median))
                .collect(Collectors.joining(" | ", "| `" + name + "` | ", " |")));
    }

    private static long median(Stream<Long> times) {
        List<Long> sorted = times.sorted().toList();
        return (sorted.get((sorted.size() - 1) / 2) + sorted.get(sorted.size() / 2)) / 2;
    }
}
