package dev.lockstep.local;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** Configures and queries the Sentinels of a local test deployment, and waits for their views to converge. */
final class Sentinels {
    /** Makes a Sentinel demote an old primary in about 2 s instead of 11 s; lost when it restarts. */
    static final List<String> FAST_POLLING = pollingCommand(500, 200);

    private static final List<String> DEFAULT_POLLING = pollingCommand(10_000, 2_000);
    private static final Duration PROBE_TIMEOUT = Duration.ofMillis(500);

    private final LocalRedis deploymentSettings;
    private final String primaryName;
    private final List<LocalServer> servers;
    private final List<LocalServer> sharedSentinels = new CopyOnWriteArrayList<>();

    Sentinels(LocalRedis deploymentSettings, List<LocalServer> servers) {
        this.deploymentSettings = deploymentSettings;
        this.primaryName = deploymentSettings.primaryName;
        this.servers = servers;
    }

    /** A Sentinel's settings for a primary, other than its address. They go into its file, or into SENTINEL SET. */
    static Map<String, String> settings(LocalRedis deploymentSettings) {
        Map<String, String> settings = new LinkedHashMap<>();
        Login login = deploymentSettings.login();
        if (login != null) {
            if (login.user() != null) {
                settings.put("auth-user", login.user());
            }
            settings.put("auth-pass", login.password());
        }
        settings.put("down-after-milliseconds", "" + deploymentSettings.downAfter.toMillis());
        settings.put("failover-timeout", "" + deploymentSettings.failoverTimeout.toMillis());
        return settings;
    }

    /** Makes running Sentinels of another deployment monitor this primary too. */
    void monitor(LocalServer primary) {
        List<String> setCommand = new ArrayList<>(List.of("SENTINEL", "SET", primaryName));
        settings(deploymentSettings).forEach((name, value) -> setCommand.addAll(List.of(name, value)));
        for (LocalServer sentinel : alive()) {
            try {
                sentinel.command(
                        "SENTINEL",
                        "MONITOR",
                        primaryName,
                        primary.host(),
                        "" + primary.port(),
                        "" + deploymentSettings.quorum);
            } catch (LocalRedisException e) {
                throw new LocalRedisException(
                        e.getMessage() + "\nIf the Sentinels already monitor another primary named '" + primaryName
                                + "', set another name with LocalRedis.primaryName(…).",
                        e);
            }
            sharedSentinels.add(sentinel);
            sentinel.command(setCommand.toArray(String[]::new));
        }
    }

    /** Undoes {@link #monitor} on the Sentinels that still answer. */
    void stopMonitoring() {
        for (LocalServer sentinel : sharedSentinels) {
            query(sentinel, "REMOVE");
        }
    }

    private static List<String> pollingCommand(int infoMillis, int publishMillis) {
        return List.of("SENTINEL", "DEBUG", "info-period", "" + infoMillis, "publish-period", "" + publishMillis);
    }

    /** Waits until every living Sentinel sees this many replicas in sync, and every other living Sentinel. */
    void awaitComplete(int replicas, Deadline deadline) {
        List<LocalServer> alive = alive();
        // Poll fast while waiting. Afterwards restore the default, unless the deployment asked to keep fast polling.
        broadcast(alive, FAST_POLLING);
        alive.forEach(sentinel -> awaitComplete(sentinel, replicas, alive.size() - 1, deadline));
        if (!deploymentSettings.quickDemotion) {
            broadcast(alive, DEFAULT_POLLING);
        }
    }

    /** Makes every living Sentinel forget removed servers. They are reset one at a time, so that a majority always has a complete view. */
    void resetAll(int replicasLeft, Deadline deadline) {
        List<LocalServer> alive = alive();
        broadcast(alive, FAST_POLLING);
        for (LocalServer sentinel : alive) {
            sentinel.command("SENTINEL", "RESET", primaryName);
            awaitComplete(sentinel, replicasLeft, alive.size() - 1, deadline);
        }
        if (!deploymentSettings.quickDemotion) {
            broadcast(alive, DEFAULT_POLLING);
        }
    }

    private List<LocalServer> alive() {
        return servers.stream().filter(LocalServer::isAlive).toList();
    }

    private void awaitComplete(LocalServer sentinel, int replicas, int otherSentinels, Deadline deadline) {
        if (!deadline.await(() -> hasCompleteView(sentinel, replicas, otherSentinels))) {
            throw new LocalRedisException("Timed out after " + deadline + " waiting for " + sentinel
                    + " to discover " + replicas + (replicas == 1 ? " replica and " : " replicas and ") + otherSentinels
                    + (otherSentinels == 1 ? " other Sentinel" : " other Sentinels") + ". Last lines of its log:\n"
                    + sentinel.logTail(20));
        }
    }

    private static void broadcast(List<LocalServer> sentinels, List<String> command) {
        for (LocalServer sentinel : sentinels) {
            try {
                sentinel.command(command.toArray(String[]::new));
            } catch (LocalRedisException _) {
                return; // a server before 7.0 has no SENTINEL DEBUG: it only takes longer
            }
        }
    }

    private boolean hasCompleteView(LocalServer sentinel, int replicas, int otherSentinels) {
        Map<String, String> primary = primaryFields(sentinel);
        List<Map<String, String>> knownReplicas = queryList(sentinel, "REPLICAS");
        return "master".equals(primary.get("flags"))
                && Integer.toString(otherSentinels).equals(primary.get("num-other-sentinels"))
                && queryList(sentinel, "SENTINELS").stream().allMatch(s -> "sentinel".equals(s.get("flags")))
                && knownReplicas.size() == replicas
                && knownReplicas.stream()
                        .allMatch(r -> "slave".equals(r.get("flags")) && "ok".equals(r.get("master-link-status")));
    }

    /** The port of the primary according to the Sentinel with the newest configuration; 0 when none answers. */
    int primaryPort() {
        long newestEpoch = -1;
        int port = 0;
        for (LocalServer sentinel : servers) {
            Map<String, String> primary = primaryFields(sentinel);
            long epoch = Long.parseLong(primary.getOrDefault("config-epoch", "-1"));
            if (epoch > newestEpoch) {
                newestEpoch = epoch;
                port = Integer.parseInt(primary.getOrDefault("port", "0"));
            }
        }
        return port;
    }

    private Map<String, String> primaryFields(LocalServer sentinel) {
        return toMap(query(sentinel, "MASTER"));
    }

    private List<Map<String, String>> queryList(LocalServer sentinel, String subcommand) {
        List<Map<String, String>> all = new ArrayList<>();
        if (query(sentinel, subcommand) instanceof List<?> entries) {
            entries.forEach(entry -> all.add(toMap(entry)));
        }
        return all;
    }

    private @Nullable Object query(LocalServer sentinel, String subcommand) {
        try {
            return sentinel.command(PROBE_TIMEOUT, "SENTINEL", subcommand, primaryName);
        } catch (LocalRedisException _) {
            return null;
        }
    }

    private static Map<String, String> toMap(@Nullable Object reply) {
        Map<String, String> fields = new LinkedHashMap<>();
        if (reply instanceof List<?> elements) {
            for (int i = 0; i + 1 < elements.size(); i += 2) {
                fields.put(String.valueOf(elements.get(i)), String.valueOf(elements.get(i + 1)));
            }
        }
        return fields;
    }
}
