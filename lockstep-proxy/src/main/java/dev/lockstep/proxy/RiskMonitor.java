package dev.lockstep.proxy;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.IsolationAdvice;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Looks for each {@link ProxyRisk}, and logs when one begins, changes or ends. */
final class RiskMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(RiskMonitor.class);

    /** Each check costs every server a connection, and there may be hundreds of proxies. */
    private static final int TICKS_PER_LOGIN_CHECK = 10;

    /** The topology needs a poll or two to learn that a replica has merely stopped. */
    private static final int TICKS_UNTIL_REPORTED = 3;

    private final TopologyWatcher watcher;
    private final LoginCheck serverCheck;
    private final @Nullable LoginCheck sentinelCheck;
    private final @Nullable Path certFile;

    /** The latest result of each server's login check. */
    private final Map<NodeAddress, Map<ProxyRisk, String>> checked = new LinkedHashMap<>();

    private final Map<ProxyRisk, Integer> ticksSeen = new EnumMap<>(ProxyRisk.class);
    private final Map<ProxyRisk, String> reported = new EnumMap<>(ProxyRisk.class);
    private @Nullable String certFileWarning;
    private long ticks;

    /** @param certFile what the proxy presents to its clients */
    RiskMonitor(
            TopologyWatcher watcher,
            LoginCheck serverCheck,
            @Nullable LoginCheck sentinelCheck,
            @Nullable Path certFile) {
        this.watcher = watcher;
        this.serverCheck = serverCheck;
        this.sentinelCheck = sentinelCheck;
        this.certFile = certFile;
    }

    /** For a call each second. */
    void tick() {
        Shard shard = watcher.current().shards().getFirst();
        if (ticks++ % TICKS_PER_LOGIN_CHECK == 0) {
            checkLogins(shard);
            certFileWarning = certFile == null ? null : CertificateExpiry.warning(certFile);
        }
        for (ProxyRisk risk : ProxyRisk.values()) {
            report(risk, warning(risk, shard));
        }
    }

    private void checkLogins(Shard shard) {
        Map<NodeAddress, LoginCheck> checks = new LinkedHashMap<>();
        shard.nodes()
                .filter(node -> node.equals(shard.primary()) || node.promotable())
                .filter(node -> !node.cause().isOutOfReach())
                .forEach(node -> checks.put(node.address(), serverCheck));
        if (sentinelCheck != null) {
            watcher.sentinels().forEach(sentinel -> checks.put(sentinel.address(), sentinelCheck));
        }
        checked.keySet().retainAll(checks.keySet());
        checks.forEach((server, check) -> {
            checked.putIfAbsent(server, Map.of()); // fixes the order, so that the same server is named each time
            check.run(server).thenAccept(warnings -> checked.replace(server, warnings));
        });
    }

    private @Nullable String warning(ProxyRisk risk, Shard shard) {
        return switch (risk) {
            case LOGIN -> firstChecked(risk);
            case REPLICA -> unreachableReplica(shard);
            case SENTINELS -> {
                String problem = sentinelProblem(watcher.sentinels());
                yield problem == null ? null : problem + ". Failover may be impossible until this is resolved";
            }
            case ISOLATION -> isolation();
            case CERTIFICATE -> certFileWarning != null ? certFileWarning : firstChecked(risk);
            case CONNECT -> takesNoConnections(shard);
        };
    }

    /** Ignores a node that is down altogether, which is no hidden risk. */
    private @Nullable String takesNoConnections(Shard shard) {
        return shard.nodes()
                .filter(Node::reachable)
                .flatMap(node -> Stream.ofNullable(
                        checked.getOrDefault(node.address(), Map.of()).get(ProxyRisk.CONNECT)))
                .findFirst()
                .orElse(null);
    }

    private @Nullable String firstChecked(ProxyRisk risk) {
        return checked.values().stream()
                .filter(warnings -> warnings.containsKey(risk))
                .map(warnings -> warnings.get(risk))
                .findFirst()
                .orElse(null);
    }

    private static @Nullable String unreachableReplica(Shard shard) {
        for (Node replica : shard.replicas()) {
            if (replica.promotable() && replica.cause().isOutOfReach() && shard.hasInStep(replica)) {
                return "The proxy would be unable to follow a failover to replica " + replica.address()
                        + ", which failed its health check: " + replica.problem();
            }
        }
        return null;
    }

    /** Null unless there are sentinels, and none of them is of use. */
    static @Nullable String sentinelProblem(List<SentinelView> sentinels) {
        if (sentinels.isEmpty() || sentinels.stream().anyMatch(each -> each.problem() == null || !each.wasProbed())) {
            return null;
        }
        SentinelView first = sentinels.getFirst();
        return "All sentinels failed their health check (" + first.address() + ": " + first.problem() + ")";
    }

    private @Nullable String isolation() {
        NodeAddress primary = watcher.isolatedPrimary();
        if (primary == null) {
            return null;
        }
        return "The primary " + primary
                + " appears to be isolated and may have been replaced: neither a majority of the sentinels nor the"
                + " full set of replicas can confirm its role. Check the network and the sentinels"
                + (watcher.deployment().holdWhenIsolated()
                        ? ". " + IsolationAdvice.WAY_OUT
                        : ". Writes to this primary may be lost");
    }

    private void report(ProxyRisk risk, @Nullable String warning) {
        if (warning == null) {
            ticksSeen.remove(risk);
            if (reported.remove(risk) != null) {
                LOG.info("The problem reported earlier ({}) is resolved", describe(risk));
            }
        } else if (ticksSeen.merge(risk, 1, Integer::sum) >= TICKS_UNTIL_REPORTED
                && !warning.equals(reported.put(risk, warning))) {
            LOG.warn("{}", warning);
        }
    }

    Set<ProxyRisk> risks() {
        return Set.copyOf(reported.keySet());
    }

    private static String describe(ProxyRisk risk) {
        return switch (risk) {
            case LOGIN -> "authentication failure";
            case REPLICA -> "unreachable replica";
            case SENTINELS -> "unreachable sentinels";
            case ISOLATION -> "isolated primary";
            case CERTIFICATE -> "expiring or rejected TLS certificate";
            case CONNECT -> "server not accepting connections";
        };
    }
}
