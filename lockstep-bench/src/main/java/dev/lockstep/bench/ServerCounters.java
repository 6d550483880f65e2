package dev.lockstep.bench;

import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.InfoText;
import org.jspecify.annotations.Nullable;

/**
 * What a server has counted since it started.
 *
 * @param sampledAtNanos when the server answered
 * @param requests how often the server read from a connection; commands that arrived together count once
 * @param infoCalls calls of {@code INFO}; NaN for a sentinel, which does not count them
 * @param childrenCpuSeconds of the processes that it forked, which write the snapshots
 */
record ServerCounters(
        long sampledAtNanos,
        long connections,
        double requests,
        double commands,
        double infoCalls,
        long forks,
        double cpuSeconds,
        double childrenCpuSeconds) {

    static ServerCounters of(LocalServer server) {
        InfoText info = new InfoText(String.valueOf(server.command("INFO", "all")));
        String infoStats = info.field("cmdstat_info"); // calls=12,usec=345,…
        return new ServerCounters(
                System.nanoTime(),
                info.number("connected_clients", 0),
                number(info.field("total_reads_processed")),
                number(info.field("total_commands_processed")),
                number(infoStats == null ? null : infoStats.split("[=,]", -1)[1]),
                info.number("total_forks", 0),
                number(info.field("used_cpu_user")) + number(info.field("used_cpu_sys")),
                number(info.field("used_cpu_user_children")) + number(info.field("used_cpu_sys_children")));
    }

    double allCpuSeconds() {
        return cpuSeconds + childrenCpuSeconds;
    }

    private static double number(@Nullable String value) {
        return value == null ? Double.NaN : Double.parseDouble(value);
    }
}
