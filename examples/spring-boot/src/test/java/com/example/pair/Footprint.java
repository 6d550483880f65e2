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

    /** What is kept on purpose, as {@code PROCESS CLASS}. */
    private static final Pattern RECORDS = Pattern.compile(String.join(
            "|",
            // One entry for each replication ID, because a token or a checkpoint of any age may name it.
            ".*\\.(HistoryGraph\\$Edge|SpoolRecord\\$Section)",
            // The connections to fence, of the last 64 server processes.
            "shop .*\\.LinkIdentity(\\$KillFilter)?",
            // At most 1,000 events and 10,000 spans, the lag of seven days, and the alarms of five minutes.
            "watch .*\\.(Event|History\\$(Span|Lag)|FailoverAlarmGrouper\\$RecentEvent)",
            // The index of the folder, for as long as --keep says, and the recent numbers of keys.
            "backup .*\\.(archive\\..*|KeyCountSeries\\$Sample|Position|SlotRange)"));

    private static final Pattern JDK_CLASS = Pattern.compile("(\\[|java\\.|jdk\\.|sun\\.).*");

    /** Of 25 failovers, this finds what stays behind after every third. */
    private static final int GROWTH = 8;

    /** The JDK's classes, such as String, are also part of the records, and of each class that is loaded late. */
    private static final int JDK_GROWTH = 150;

    private static final int JDK_GROWTH_PER_RECORD = 4;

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

    /** Describes each count that rose both from the first sample to the second, and from there to the third. A pool fills only once. */
    static List<String> growing(String process, Footprint first, Footprint second, Footprint third) {
        return third.counts.keySet().stream()
                .filter(name -> second.hasMoreThan(first, process, name) && third.hasMoreThan(second, process, name))
                .map(name ->
                        process + " " + name + " " + List.of(first.count(name), second.count(name), third.count(name)))
                .toList();
    }

    private boolean hasMoreThan(Footprint earlier, String process, String name) {
        long gain = count(name) - earlier.count(name);
        if (gain < GROWTH || isRecord(process, name)) {
            return false;
        }
        return !JDK_CLASS.matcher(name).matches()
                || gain >= JDK_GROWTH + JDK_GROWTH_PER_RECORD * (records(process) - earlier.records(process));
    }

    private long records(String process) {
        return counts.keySet().stream()
                .filter(name -> isRecord(process, name))
                .mapToLong(this::count)
                .sum();
    }

    private static boolean isRecord(String process, String name) {
        return RECORDS.matcher(process + " " + name).matches();
    }

    private long count(String name) {
        return counts.getOrDefault(name, 0L);
    }

    @Override
    public String toString() {
        return heapBytes / 1_000 + " kB, " + counts.get(THREADS) + " threads, " + counts.get(DESCRIPTORS)
                + " descriptors";
    }
}
