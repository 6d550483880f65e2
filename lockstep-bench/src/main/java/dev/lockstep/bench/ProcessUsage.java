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
 * @param startMillis when its main method began, in milliseconds since 1970
 * @param elapsedMillis its running time since then
 * @param cpuMillis its CPU time since the start of the process
 * @param peakKilobytes its peak memory
 */
record ProcessUsage(long startMillis, long elapsedMillis, long cpuMillis, long peakKilobytes) {

    private static final Pattern LINE =
            Pattern.compile("began=(\\d+) millis=(\\d+) cpuMillis=(\\d+) peakKilobytes=(\\d+)");
    private static final Pattern PEAK = Pattern.compile("VmHWM:\\s*(\\d+) kB");

    static ProcessUsage since(long startMillis) throws IOException {
        long nowMillis = System.currentTimeMillis();
        long cpuNanos =
                ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getProcessCpuTime();
        long peakKilobytes = peakKilobytesOf(ProcessHandle.current().pid());
        return new ProcessUsage(startMillis, nowMillis - startMillis, cpuNanos / 1_000_000, peakKilobytes);
    }

    static long peakKilobytesOf(long pid) throws IOException {
        Matcher peak = PEAK.matcher(Files.readString(Path.of("/proc/" + pid + "/status")));
        return peak.find() ? Long.parseLong(peak.group(1)) : 0;
    }

    static ProcessUsage parse(String output) {
        Matcher line = LINE.matcher(output);
        if (!line.find()) {
            throw new IllegalStateException("A child process exited without reporting its CPU and memory usage"
                    + (output.isBlank() ? "" : ". Its output was: " + output));
        }
        return new ProcessUsage(
                Long.parseLong(line.group(1)),
                Long.parseLong(line.group(2)),
                Long.parseLong(line.group(3)),
                Long.parseLong(line.group(4)));
    }

    /** From its main method on. */
    CopyMethod.Cost cost() {
        return costSince(startMillis);
    }

    /** @param launchedAtMillis when the process was launched, in milliseconds since 1970 */
    CopyMethod.Cost costSince(long launchedAtMillis) {
        return new CopyMethod.Cost(
                (startMillis - launchedAtMillis + elapsedMillis) / 1e3, cpuMillis / 1e3, peakKilobytes / 1024.0);
    }

    @Override
    public String toString() {
        return "began=" + startMillis + " millis=" + elapsedMillis + " cpuMillis=" + cpuMillis + " peakKilobytes="
                + peakKilobytes;
    }
}
