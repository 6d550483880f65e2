package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyException.Kind;
import dev.lockstep.topology.internal.Hosts;
import dev.lockstep.topology.internal.connect.ConnectionStyle;
import dev.lockstep.topology.internal.connect.Problem;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.SentinelAnswer;
import dev.lockstep.topology.internal.probe.SentinelProbe;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Why no verified primary was found: what each server answered, and what to do next. */
public record Diagnosis(Deployment deployment, List<SentinelProbe> sentinels, List<NodeProbe> nodes) {

    private static final String LATER = ". If a failover is under way, try again in some seconds";

    /** One server that was asked, and what is wrong with it. */
    private record Finding(String server, Problem problem) {
        @Override
        public String toString() {
            return server + ": " + problem.text();
        }
    }

    /** Whether waiting any longer is no use. */
    public boolean hopeless() {
        if (deployment.mode() == Deployment.Mode.CLUSTER) {
            // One node is enough to find the others
            return !nodes.isEmpty() && nodes.stream().allMatch(node -> isLasting(node.problem()));
        }
        if (deployment.mode() != Deployment.Mode.SENTINEL) {
            List<NodeProbe> seeds = nodes.stream().filter(this::isSeed).toList();
            return !seeds.isEmpty() && seeds.stream().allMatch(node -> isLasting(node.problem()) || saysReplica(node));
        }
        if (sentinels.stream().allMatch(sentinel -> isLasting(sentinel.problem()))) {
            return true;
        }
        // A primary that only does not answer may be replaced soon. One that refuses this process will go on refusing.
        return named().stream().anyMatch(node -> {
            Problem problem = node.problem();
            return isLasting(problem) && problem != null && problem.kind() != Kind.UNREACHABLE;
        });
    }

    private static boolean isLasting(@Nullable Problem problem) {
        return problem != null && problem.lasting();
    }

    private boolean isSeed(NodeProbe node) {
        return deployment.seeds().contains(node.address());
    }

    private static boolean saysReplica(NodeProbe node) {
        // A name may have several addresses, of which a look-up gives another one now and then.
        boolean fixed = Hosts.isNumeric(node.address().host()) || node.address().isLoopback();
        return node.state().answersAsReplica() && node.isOneServer() && fixed;
    }

    /** The data nodes that a sentinel names as the primary. */
    private List<NodeProbe> named() {
        return nodes.stream()
                .filter(node -> sentinels.stream().anyMatch(sentinel -> names(sentinel, node.address())))
                .toList();
    }

    private static boolean names(SentinelProbe sentinel, NodeAddress primary) {
        SentinelAnswer answer = sentinel.answer();
        return sentinel.reachable()
                && answer != null
                && answer.named().primary().equals(primary);
    }

    public TopologyException exception() {
        List<Finding> findings = new ArrayList<>();
        for (SentinelProbe sentinel : sentinels) {
            Problem problem =
                    sentinel.tried() ? sentinel.problem() : Problem.silence(ConnectionStyle.toSentinel(deployment));
            if (problem != null) {
                findings.add(new Finding("sentinel " + sentinel.address(), problem));
            }
        }
        long answering = sentinels.stream().filter(SentinelProbe::reachable).count();
        boolean heard = answering > 0;
        if (heard || sentinels.isEmpty()) {
            // The data nodes' problems matter more than the sentinels' now, so they come first.
            List<Finding> ofSentinels = List.copyOf(findings);
            findings.clear();
            if (heard && answering < deployment.minimumSentinels()) {
                String few = answering + " answered, but " + deployment.minimumSentinels() + " must (minimumSentinels)";
                findings.add(new Finding("the sentinels", new Problem(Kind.NO_PRIMARY, few, false)));
            }
            for (NodeProbe node : sentinels.isEmpty() ? suspects() : named()) {
                findings.add(finding(node));
            }
            findings.addAll(ofSentinels);
        }
        if (findings.isEmpty()) {
            findings.add(new Finding("its servers", Problem.late("none has answered yet")));
        }
        Kind kind = heard && findings.get(0).problem().kind() == Kind.UNREACHABLE
                ? Kind.NO_PRIMARY
                : findings.stream()
                        .map(finding -> finding.problem().kind())
                        .min(Comparator.comparing(Diagnosis::weight))
                        .orElse(Kind.UNREACHABLE);
        if (kind == Kind.UNREACHABLE && isClusterWithPrimary()) {
            kind = Kind.NO_PRIMARY;
        }
        String text = findings.stream().map(Finding::toString).collect(Collectors.joining("; "));
        Set<ProblemCause> causes =
                findings.stream().map(finding -> finding.problem().cause()).collect(Collectors.toSet());
        boolean timedOut = causes.contains(ProblemCause.TIMEOUT) || causes.contains(ProblemCause.SLOW_REPLY);
        String far = kind == Kind.UNREACHABLE && timedOut
                ? ". If they are far away, raise connectTimeout and socketTimeout"
                : "";
        return new TopologyException(
                kind, "No verified primary for " + deployment + ". " + text + next(kind) + far, causes);
    }

    /** In a cluster of which some primaries answer, the healthy nodes explain nothing. */
    private List<NodeProbe> suspects() {
        List<NodeProbe> failing = nodes.stream().filter(node -> !answers(node)).toList();
        return isClusterWithPrimary() && !failing.isEmpty() ? failing : nodes;
    }

    private boolean isClusterWithPrimary() {
        return deployment.mode() == Deployment.Mode.CLUSTER
                && nodes.stream().anyMatch(node -> answers(node) && node.state().role() == Role.PRIMARY);
    }

    private static boolean answers(NodeProbe node) {
        return node.tried() && node.problem() == null;
    }

    private Finding finding(NodeProbe node) {
        String server = sentinels.isEmpty() ? "server " + node.address() : "primary " + node.address();
        Problem problem = node.tried() ? node.problem() : Problem.silence(ConnectionStyle.toDataNode(deployment));
        ReplicationInfo info = node.info();
        if (problem != null) {
            return new Finding(server, problem);
        }
        if (node.state().role() == Role.REPLICA) {
            String follows = "it says that it is a replica" + (info == null ? "" : " and follows " + info.primary());
            return new Finding(
                    server,
                    new Problem(
                            Kind.NO_PRIMARY,
                            deployment.mode() == Deployment.Mode.CLUSTER
                                    ? follows + (isClusterWithPrimary() ? "" : "; no primary of the cluster answers")
                                    : sentinels.isEmpty()
                                            ? follows
                                                    + "; give the address of the primary or of the primary endpoint, or with Sentinel redis-sentinel://"
                                            : follows + " while a sentinel names it as the primary",
                            true));
        }
        return new Finding(server, new Problem(Kind.NO_PRIMARY, "it answers, but is not verified yet", false));
    }

    /** The cause that is named first: a refusal explains more than a silence. */
    private static int weight(Kind kind) {
        return switch (kind) {
            case SENTINEL_AUTHENTICATION -> 0;
            case AUTHENTICATION -> 1;
            case UNKNOWN_NAME -> 2;
            case WRONG_SERVER -> 3;
            case TLS -> 4;
            case NO_PRIMARY -> 5;
            case UNREACHABLE -> 6;
        };
    }

    private String next(Kind kind) {
        return switch (kind) {
            case UNREACHABLE -> ". Check the addresses and that the servers run";
            case NO_PRIMARY -> elsewhere();
            default -> "";
        };
    }

    /** The user did not type the address that a sentinel names. If it is unreachable, that address may be the cause. */
    private String elsewhere() {
        for (NodeProbe primary : named()) {
            Problem problem = primary.problem();
            for (SentinelProbe sentinel : sentinels) {
                if (problem != null && problem.kind() == Kind.UNREACHABLE && names(sentinel, primary.address())) {
                    boolean well = "master".equals(sentinel.view().flags());
                    return elsewhere(primary.address(), sentinel.address(), well);
                }
            }
        }
        return LATER;
    }

    /**
     * What to do about a primary that does not answer where a sentinel says that it is.
     *
     * @param well whether that sentinel counts it as up
     */
    static String elsewhere(NodeAddress primary, NodeAddress sentinel, boolean well) {
        String cure =
                "let the sentinels monitor the primary by an address that clients reach, or add addressTranslation";
        if (primary.isLoopback() && !sentinel.isLoopback()) {
            return ". The sentinel " + sentinel + " names this address, and it cannot be reached from here, since "
                    + Hosts.place(primary.host()) + " is always the machine itself: " + cure + "="
                    + Hosts.place(primary.host()) + "="
                    + Hosts.place(sentinel.host()) + " to the URI";
        }
        return !well
                ? LATER
                : LATER + ". If not: the sentinel " + sentinel
                        + " names this address and has not flagged the primary as down, so " + cure + " to the URI";
    }
}
