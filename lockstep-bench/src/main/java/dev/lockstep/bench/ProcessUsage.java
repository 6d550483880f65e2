package dev.lockstep.bench;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The time and memory that a copying process reports when it ends.
 *
 * @param began when its main method began, in milliseconds since 1970
 * @param millis its running time since then
 * @param cpuMillis its CPU time since the start of the process
 * @param peakKilobytes its peak memory
 */
record ProcessUsage(long began, long millis, long cpuMillis, long peakKilobytes) {

    private static final Pattern LINE =
            Pattern.compile("began=(\\d+) millis=(\\d+) cpuMillis=(\\d+) peakKilobytes=(\\d+)");
    private static final Pattern PEAK = Pattern.compile("VmHWM:\\s*(\\d+) kB");

    static ProcessUsage since(long began) throws IOException {
        long now = System.currentTimeMillis();
        long cpu =
                ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getProcessCpuTime();
        Matcher peak = PEAK.matcher(Files.readString(Path.of("/proc/self/status")));
        return new ProcessUsage(began, now - began, cpu / 1_000_000, peak.find() ? Long.parseLong(peak.group(1)) : 0);
    }

    /** Finds the usage line in the output of a process. */
    static ProcessUsage parse(String output) {
        Matcher line = LINE.matcher(output);
        if (!line.find()) {
            throw new IllegalStateException("A process did not say what it used: " + output);
        }
        return new ProcessUsage(
                Long.parseLong(line.group(1)),
                Long.parseLong(line.group(2)),
                Long.parseLong(line.group(3)),
                Long.parseLong(line.group(4)));
    }

    /** From its main method on. */
    CopyMethod.Cost cost() {
        return costSince(began);
    }

    /** @param launchedAt when the process was launched, in milliseconds since 1970 */
    CopyMethod.Cost costSince(long launchedAt) {
        return new CopyMethod.Cost((began - launchedAt + millis) / 1e3, cpuMillis / 1e3, peakKilobytes / 1024.0);
    }

    @Override
    public String toString() {
        return "began=" + began + " millis=" + millis + " cpuMillis=" + cpuMillis + " peakKilobytes=" + peakKilobytes;
    }
}
