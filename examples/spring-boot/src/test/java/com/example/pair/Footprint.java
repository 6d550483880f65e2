package com.example.pair;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** What a JVM holds: its threads, its descriptors, and the instances of each class that survive a full collection. */
record Footprint(Map<String, Long> counts, long heapBytes) {
    private static final String THREADS = "threads";
    private static final String DESCRIPTORS = "descriptors";
    private static final Pattern HISTOGRAM_ROW = Pattern.compile("(?m)^ *\\d+: +(\\d+) +(\\d+) +(\\S+)");

    static Footprint of(long pid) throws IOException {
        Map<String, Long> counts = new TreeMap<>();
        counts.put(THREADS, entries(pid, "task"));
        counts.put(DESCRIPTORS, entries(pid, "fd"));
        String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
        Process process = new ProcessBuilder(jcmd, String.valueOf(pid), "GC.class_histogram")
                .redirectErrorStream(true)
                .start();
        String histogram = new String(process.getInputStream().readAllBytes(), UTF_8);
        long heapBytes = 0;
        for (var row : HISTOGRAM_ROW.matcher(histogram).results().toList()) {
            counts.merge(row.group(3), Long.parseLong(row.group(1)), Long::sum);
            heapBytes += Long.parseLong(row.group(2));
        }
        if (heapBytes == 0) {
            throw new IOException("Expected a class histogram from jcmd, got: " + histogram);
        }
        return new Footprint(counts, heapBytes);
    }

    /** The socket that jcmd makes a JVM open, and that a killed JVM leaves behind. */
    static Path attachSocket(long pid) {
        return Path.of("/tmp/.java_pid" + pid);
    }

    private static long entries(long pid, String folder) throws IOException {
        try (Stream<Path> entries = Files.list(Path.of("/proc", String.valueOf(pid), folder))) {
            return entries.count();
        }
    }

    /** Describes each count that rose by at least {@code step} from every sample to the next. A pool that fills once does not. */
    static List<String> growing(List<Footprint> samples, int step) {
        return samples.get(samples.size() - 1).counts.keySet().stream()
                .flatMap(name -> {
                    List<Long> series = samples.stream()
                            .map(sample -> sample.counts.getOrDefault(name, 0L))
                            .toList();
                    for (int i = 1; i < series.size(); i++) {
                        if (series.get(i) - series.get(i - 1) < step) {
                            return Stream.empty();
                        }
                    }
                    return Stream.of(name + " " + series);
                })
                .toList();
    }

    @Override
    public String toString() {
        return heapBytes / 1_000 + " kB, " + counts.get(THREADS) + " threads, " + counts.get(DESCRIPTORS)
                + " descriptors";
    }
}
