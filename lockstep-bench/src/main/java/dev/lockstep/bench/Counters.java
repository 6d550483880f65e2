package dev.lockstep.bench;

import dev.lockstep.local.LocalServer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What a server has counted since it started.
 *
 * @param nanos when the server answered
 * @param requests how often it read from a connection; commands that arrived together count once
 * @param infos calls of {@code INFO}; NaN for a sentinel, which does not count them
 */
record Counters(long nanos, long connections, double requests, double commands, double infos, double cpuSeconds) {

    static Counters of(LocalServer server) {
        String info = String.valueOf(server.command("INFO", "all"));
        return new Counters(
                System.nanoTime(),
                (long) number(info, "connected_clients:"),
                number(info, "total_reads_processed:"),
                number(info, "total_commands_processed:"),
                number(info, "cmdstat_info:calls="),
                number(info, "used_cpu_user:") + number(info, "used_cpu_sys:"));
    }

    private static double number(String info, String name) {
        Matcher line =
                Pattern.compile("^" + name + "([0-9.]+)", Pattern.MULTILINE).matcher(info);
        return line.find() ? Double.parseDouble(line.group(1)) : Double.NaN;
    }
}
