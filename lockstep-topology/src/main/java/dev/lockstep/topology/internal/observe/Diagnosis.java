package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyException.Kind;
import dev.lockstep.topology.internal.Hosts;
import dev.lockstep.topology.internal.ReplicationLoop;
import dev.lockstep.topology.internal.connect.ConnectionStyle;
import dev.lockstep.topology.internal.connect.Problem;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.SentinelProbe;
import dev.lockstep.topology.internal.probe.SentinelReport;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Explains why topology discovery has found no primary. It builds a {@link TopologyException} with advice from the latest state of the
 * probes, each of which polls one sentinel or data node.
 *
 * <p>A probe's {@code problem()} is null while its server replies normally, and {@code wasAttempted()} is false until its first reply or
 * failure.
 *
 * @param rivals where another deployment answers, if it has as many seeds as the first; else empty
 */
public record Diagnosis(
        Deployment deployment, List<SentinelProbe> sentinels, List<NodeProbe> nodes, List<NodeAddress> rivals) {

    private static final Message RETRY_HINT = Message.of("topology.discovery.retry");

    /** One server that was asked, and what is wrong with it. */
    private record Finding(Message server, Problem problem) {
        Message message() {
            return Message.join(Separator.COLON, server, problem.message());
        }
    }

    /** Whether retrying cannot help, so that startup should fail at once. */
    public boolean isPermanentFailure() {
        if (!rivals.isEmpty()) {
            return true;
        }
        if (deployment.mode() == Deployment.Mode.CLUSTER) {
            // One node is enough to find the others
            return !nodes.isEmpty() && nodes.stream().allMatch(node -> isPermanent(node.problem()));
        }
        if (deployment.mode() != Deployment.Mode.SENTINEL) {
            List<NodeProbe> seeds = nodes.stream().filter(this::isSeed).toList();
            return !seeds.isEmpty()
                    && seeds.stream().allMatch(node -> isPermanent(node.problem()) || isDefinitelyReplica(node));
        }
        if (sentinels.stream().allMatch(sentinel -> isPermanent(sentinel.problem()))) {
            return true;
        }
        // An unreachable primary may be replaced soon. A primary that rejects this process, for example its password,
        // will keep doing so.
        return namedPrimaries().stream().anyMatch(node -> {
            Problem problem = node.problem();
            return isPermanent(problem) && problem != null && problem.kind() != Kind.UNREACHABLE;
        });
    }

    private static boolean isPermanent(@Nullable Problem problem) {
        return problem != null && problem.permanent();
    }

    private boolean isSeed(NodeProbe node) {
        return deployment.seeds().contains(node.address());
    }

    private static boolean isDefinitelyReplica(NodeProbe node) {
        // Behind a host name or a load balancer, a later connection may still reach the primary.
        boolean fixedAddress =
                Hosts.isIpLiteral(node.address().host()) || node.address().isLoopback();
        return node.state().isReachableReplica() && node.isSingleServerAddress() && fixedAddress;
    }

    /** The data nodes that a sentinel names as the primary. */
    private List<NodeProbe> namedPrimaries() {
        return nodes.stream()
                .filter(node -> sentinels.stream().anyMatch(sentinel -> namesAsPrimary(sentinel, node.address())))
                .toList();
    }

    private static boolean namesAsPrimary(SentinelProbe sentinel, NodeAddress primary) {
        SentinelReport answer = sentinel.lastReport();
        return sentinel.isReachable()
                && answer != null
                && answer.namedPrimary().primary().equals(primary);
    }

    /** The failure for a URI that leads to one deployment at some addresses, and to another at {@code strays}. */
    public static TopologyException ambiguous(Deployment deployment, List<NodeAddress> strays) {
        List<NodeAddress> others = deployment.seeds().stream()
                .filter(seed -> !strays.contains(seed))
                .toList();
        return new TopologyException(
                Kind.AMBIGUOUS,
                Set.of(),
                Message.of("topology.discovery.ambiguous", deployment, strays.toString(), others.toString()));
    }

    public TopologyException toException() {
        if (!rivals.isEmpty()) {
            return ambiguous(deployment, rivals);
        }
        List<Finding> sentinelFindings = new ArrayList<>();
        for (SentinelProbe sentinel : sentinels) {
            Problem problem = sentinel.wasAttempted()
                    ? sentinel.problem()
                    : Problem.timeout(ConnectionStyle.toSentinel(deployment)).withDnsDetails(sentinel.address());
            if (problem != null) {
                sentinelFindings.add(new Finding(Message.of("topology.server.sentinel", sentinel.address()), problem));
            }
        }
        long reachableSentinels =
                sentinels.stream().filter(SentinelProbe::isReachable).count();
        boolean anySentinelReachable = reachableSentinels > 0;
        List<Finding> findings = new ArrayList<>();
        if (anySentinelReachable || sentinels.isEmpty()) {
            // The data nodes' problems matter more than the sentinels' now, so they come first.
            if (anySentinelReachable && reachableSentinels < deployment.minimumSentinels()) {
                Message message = Message.of(
                        "topology.discovery.too-few-sentinels", reachableSentinels, deployment.minimumSentinels());
                findings.add(new Finding(
                        Message.of("topology.server.sentinels"), Problem.temporary(Kind.NO_PRIMARY, message)));
            }
            for (NodeProbe node : sentinels.isEmpty() ? nodesToReport() : namedPrimaries()) {
                findings.add(finding(node));
            }
        }
        findings.addAll(sentinelFindings);
        if (findings.isEmpty()) {
            findings.add(new Finding(
                    Message.of("topology.server.all"),
                    Problem.temporary(Kind.UNREACHABLE, Message.of("topology.discovery.no-response-yet"))));
        }
        // If sentinels reply but their primary is unreachable, the kind is NO_PRIMARY. Otherwise it is the most
        // informative kind found.
        Kind kind = anySentinelReachable && findings.getFirst().problem().kind() == Kind.UNREACHABLE
                ? Kind.NO_PRIMARY
                : findings.stream()
                        .map(finding -> finding.problem().kind())
                        .min(Comparator.comparingInt(Diagnosis::priority))
                        .orElse(Kind.UNREACHABLE);
        if (kind == Kind.UNREACHABLE && isClusterWithPrimary()) {
            kind = Kind.NO_PRIMARY;
        }
        Message details = findings.stream().map(Finding::message).collect(Message.joining(Separator.SEMICOLON));
        Set<ProblemCause> causes =
                findings.stream().map(finding -> finding.problem().cause()).collect(Collectors.toSet());
        boolean timedOut = causes.contains(ProblemCause.TIMEOUT) || causes.contains(ProblemCause.SLOW_REPLY);
        Message timeoutHint =
                kind == Kind.UNREACHABLE && timedOut ? Message.of("topology.discovery.raise-timeouts") : Message.EMPTY;
        Message summary = Message.of("topology.discovery.no-primary", deployment);
        Message tried = Message.of("topology.discovery.tried", details);
        return new TopologyException(
                kind, causes, Message.join(Separator.PERIOD, summary, tried, adviceFor(kind), timeoutHint));
    }

    /** The nodes to name in the message: only the failing nodes of a cluster that has a reachable primary, otherwise all. */
    private List<NodeProbe> nodesToReport() {
        List<NodeProbe> failing =
                nodes.stream().filter(node -> !isHealthy(node)).toList();
        return isClusterWithPrimary() && !failing.isEmpty() ? failing : nodes;
    }

    private boolean isClusterWithPrimary() {
        return deployment.mode() == Deployment.Mode.CLUSTER
                && nodes.stream()
                        .anyMatch(node -> isHealthy(node) && node.state().role() == Role.PRIMARY);
    }

    private static boolean isHealthy(NodeProbe node) {
        return node.wasAttempted() && node.problem() == null;
    }

    private Finding finding(NodeProbe node) {
        Message server = sentinels.isEmpty()
                ? Message.of("topology.server.any", node.address())
                : Message.of("topology.server.primary", node.address());
        Problem problem = node.wasAttempted()
                ? node.problem()
                : Problem.timeout(ConnectionStyle.toDataNode(deployment)).withDnsDetails(node.address());
        ReplicationInfo info = node.info();
        if (problem != null) {
            return new Finding(server, problem);
        }
        if (node.state().role() == Role.REPLICA) {
            Message role = info == null
                    ? Message.of("topology.discovery.is-replica")
                    : Message.of("topology.discovery.is-replica-of", info.primary());
            Message reason = ReplicationLoop.describe(node.address(), this::infoOf)
                    .orElse(Message.join(Separator.SEMICOLON, role, replicaHint()));
            return new Finding(server, Problem.permanent(Kind.NO_PRIMARY, reason));
        }
        return new Finding(server, Problem.temporary(Kind.NO_PRIMARY, Message.of("topology.discovery.unverified")));
    }

    private Optional<ReplicationInfo> infoOf(NodeAddress address) {
        return nodes.stream()
                .filter(node -> isHealthy(node) && node.address().equals(address))
                .findFirst()
                .map(NodeProbe::info);
    }

    private Message replicaHint() {
        if (deployment.mode() == Deployment.Mode.CLUSTER) {
            return isClusterWithPrimary() ? Message.EMPTY : Message.of("topology.discovery.no-cluster-primary");
        }
        return sentinels.isEmpty()
                ? Message.of("topology.discovery.specify-primary")
                : Message.of("topology.discovery.sentinel-disagrees");
    }

    /** The lowest value decides the exception's kind: a rejection is more informative than a timeout. */
    private static int priority(Kind kind) {
        return switch (kind) {
            case SENTINEL_AUTHENTICATION -> 0;
            case AUTHENTICATION -> 1;
            case UNKNOWN_NAME -> 2;
            case WRONG_SERVER, AMBIGUOUS -> 3;
            case TLS -> 4;
            case NO_PRIMARY -> 5;
            case UNREACHABLE -> 6;
        };
    }

    private Message adviceFor(Kind kind) {
        return switch (kind) {
            case UNREACHABLE -> Message.of("topology.discovery.check-addresses");
            case NO_PRIMARY -> unreachablePrimaryAdvice();
            default -> Message.EMPTY;
        };
    }

    /** The user did not type the address that a sentinel names. If it is unreachable, that address may be the cause. */
    private Message unreachablePrimaryAdvice() {
        for (NodeProbe primary : namedPrimaries()) {
            Problem problem = primary.problem();
            for (SentinelProbe sentinel : sentinels) {
                if (problem != null
                        && problem.kind() == Kind.UNREACHABLE
                        && namesAsPrimary(sentinel, primary.address())) {
                    boolean upForSentinel = "master".equals(sentinel.view().flags());
                    return unreachablePrimaryAdvice(primary.address(), sentinel.address(), upForSentinel);
                }
            }
        }
        return RETRY_HINT;
    }

    /**
     * What to do about a primary that does not answer where a sentinel says that it is.
     *
     * @param upForSentinel whether that sentinel counts it as up
     */
    static Message unreachablePrimaryAdvice(NodeAddress primary, NodeAddress sentinel, boolean upForSentinel) {
        if (primary.isLoopback() && !sentinel.isLoopback()) {
            return Message.of(
                    "topology.discovery.loopback-primary",
                    sentinel,
                    Hosts.uriHost(primary.host()),
                    Hosts.uriHost(sentinel.host()));
        }
        return upForSentinel
                ? Message.join(Separator.PERIOD, RETRY_HINT, Message.of("topology.discovery.up-for-sentinel", sentinel))
                : RETRY_HINT;
    }
}
