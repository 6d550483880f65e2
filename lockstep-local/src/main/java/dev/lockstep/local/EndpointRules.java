package dev.lockstep.local;

import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * How a simulated proxy or managed service differs from the Redis server behind it: which commands it refuses, when it closes connections,
 * and how it rewrites INFO and ROLE. A builder fills it in, and each running endpoint has its own copy.
 */
final class EndpointRules implements AutoCloseable {
    /**
     * Always refused, because the server answers them with a snapshot and a replication stream, which the proxy cannot parse as replies.
     */
    private static final Set<String> REPLICATION_COMMANDS = Set.of("SYNC", "PSYNC");

    private static final Pattern PEER_PORT_IN_INFO =
            Pattern.compile("(?m)^(slave\\d+:ip=[^,]*,port=|master_port:)(\\d+)");

    final Set<String> refusedCommands = new HashSet<>();
    final Set<String> disconnectingCommands = new HashSet<>();
    final List<UnaryOperator<String>> infoRewriters = new ArrayList<>();
    /** Whether INFO and ROLE report unreachable ports for the other nodes. */
    boolean hidesNodes;

    boolean closesAfterReadonly;
    /** Whether clients stay connected when the server behind the endpoint dies or is replaced. */
    boolean keepsConnections;

    /** The error that pending requests get when the server is lost and the client stays connected. */
    String upstreamError = "upstream failure";

    /**
     * Maps each hidden node's port to a reserved port on which nothing listens. Each node has a different substitute, because clients
     * identify nodes by address.
     */
    private final Map<String, PortLease> unreachablePorts = new HashMap<>();

    EndpointRules copy() {
        EndpointRules copy = new EndpointRules();
        copy.refusedCommands.addAll(refusedCommands);
        copy.disconnectingCommands.addAll(disconnectingCommands);
        copy.infoRewriters.addAll(infoRewriters);
        copy.hidesNodes = hidesNodes;
        copy.closesAfterReadonly = closesAfterReadonly;
        copy.keepsConnections = keepsConnections;
        copy.upstreamError = upstreamError;
        return copy;
    }

    /** Whether the endpoint must understand the traffic, and cannot just carry bytes. */
    boolean parsesCommands() {
        return hidesNodes
                || closesAfterReadonly
                || keepsConnections
                || !refusedCommands.isEmpty()
                || !disconnectingCommands.isEmpty()
                || !infoRewriters.isEmpty();
    }

    boolean disconnectsOn(Request request) {
        return disconnectingCommands.contains(request.name())
                || disconnectingCommands.contains(request.nameWithSubcommand());
    }

    boolean disconnectsAfter(Frame reply) {
        return closesAfterReadonly && reply.wire().startsWith("-READONLY");
    }

    /** The endpoint's error for a command, or null if it passes. */
    @Nullable
    Frame refusalOf(Request request) {
        String name =
                refusedCommands.contains(request.nameWithSubcommand()) ? request.nameWithSubcommand() : request.name();
        return refusedCommands.contains(name) || REPLICATION_COMMANDS.contains(name)
                ? Frame.error("ERR unknown command '" + name + "'")
                : null;
    }

    /** Returns a successful reply as the client should see it. */
    Frame rewriteReply(Request request, Frame reply) throws ProtocolException {
        return switch (request.name()) {
            case "INFO" -> reply.withText(rewriteInfo(reply.text()));
            case "ROLE" -> hidesNodes ? rewriteRole(reply) : reply;
            default -> reply;
        };
    }

    private String rewriteInfo(String original) {
        String text = hidesNodes
                ? PEER_PORT_IN_INFO.matcher(original).replaceAll(match -> "$1" + unreachablePort(match.group(2)))
                : original;
        for (UnaryOperator<String> rewriter : infoRewriters) {
            text = rewriter.apply(text);
        }
        return text;
    }

    /** ROLE returns ["slave", host, port, ...] or ["master", offset, [[host, port, offset], ...]]. */
    private Frame rewriteRole(Frame reply) throws ProtocolException {
        List<Frame> parts = reply.elements();
        switch (parts.get(0).text()) {
            case "slave" ->
                parts.set(2, new Frame(":" + unreachablePort(parts.get(2).text()) + "\r\n"));
            case "master" -> {
                List<Frame> replicas = new ArrayList<>();
                for (Frame replica : parts.get(2).elements()) {
                    List<Frame> fields = replica.elements();
                    fields.set(1, Frame.bulk(unreachablePort(fields.get(1).text())));
                    replicas.add(Frame.array(fields));
                }
                parts.set(2, Frame.array(replicas));
            }
            default -> {}
        }
        return Frame.array(parts);
    }

    /**
     * Returns the substitute for a node's port. Port 0 is kept, because it identifies a tool that reads the replication stream rather than
     * a replica.
     */
    private String unreachablePort(String port) {
        return port.equals("0")
                ? port
                : String.valueOf(unreachablePorts
                        .computeIfAbsent(port, _ -> PortLease.any())
                        .port());
    }

    @Override
    public void close() {
        unreachablePorts.values().forEach(PortLease::close);
    }
}
