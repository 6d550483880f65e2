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

/** How an endpoint differs from the server behind it. A plan fills it in, and a running endpoint's thread has a copy of its own. */
final class EndpointRules implements AutoCloseable {
    /** What follows them is a snapshot and a stream, not replies. */
    private static final Set<String> REPLICATION = Set.of("SYNC", "PSYNC");

    private static final Pattern OTHER_NODE = Pattern.compile("(?m)^(slave\\d+:ip=[^,]*,port=|master_port:)(\\d+)");

    final Set<String> refused = new HashSet<>();
    final Set<String> closing = new HashSet<>();
    final List<UnaryOperator<String>> infoChanges = new ArrayList<>();
    boolean hidesNodes;
    boolean closesAfterReadonly;
    boolean keepsConnections;
    String failure = "upstream failure";

    /** For the port of each node, one where nothing listens. Each has its own, since clients tell nodes apart by address. */
    private final Map<String, PortLease> innerPorts = new HashMap<>();

    EndpointRules copy() {
        EndpointRules copy = new EndpointRules();
        copy.refused.addAll(refused);
        copy.closing.addAll(closing);
        copy.infoChanges.addAll(infoChanges);
        copy.hidesNodes = hidesNodes;
        copy.closesAfterReadonly = closesAfterReadonly;
        copy.keepsConnections = keepsConnections;
        copy.failure = failure;
        return copy;
    }

    /** Whether the endpoint must understand the traffic, and cannot just carry bytes. */
    boolean readsCommands() {
        return hidesNodes
                || closesAfterReadonly
                || keepsConnections
                || !refused.isEmpty()
                || !closing.isEmpty()
                || !infoChanges.isEmpty();
    }

    Frame failure() {
        return Frame.error(failure);
    }

    boolean closesAt(Request request) {
        return closing.contains(request.name()) || closing.contains(request.longName());
    }

    boolean closesAfter(Frame reply) {
        return closesAfterReadonly && reply.wire().startsWith("-READONLY");
    }

    /** The endpoint's error for a command, or null if it passes. */
    @Nullable
    Frame refusalOf(Request request) {
        String name = refused.contains(request.longName()) ? request.longName() : request.name();
        return refused.contains(name) || REPLICATION.contains(name)
                ? Frame.error("ERR unknown command '" + name + "'")
                : null;
    }

    /** What the caller sees of a reply that is no error. */
    Frame disguise(Request request, Frame reply) throws ProtocolException {
        return switch (request.name()) {
            case "INFO" -> reply.withText(info(reply.text()));
            case "ROLE" -> hidesNodes ? role(reply) : reply;
            default -> reply;
        };
    }

    private String info(String original) {
        String text = hidesNodes
                ? OTHER_NODE.matcher(original).replaceAll(found -> "$1" + innerPort(found.group(2)))
                : original;
        for (UnaryOperator<String> change : infoChanges) {
            text = change.apply(text);
        }
        return text;
    }

    private Frame role(Frame reply) throws ProtocolException {
        List<Frame> parts = reply.elements();
        switch (parts.get(0).text()) {
            case "slave" -> parts.set(2, new Frame(":" + innerPort(parts.get(2).text()) + "\r\n"));
            case "master" -> {
                List<Frame> replicas = new ArrayList<>();
                for (Frame replica : parts.get(2).elements()) {
                    List<Frame> fields = replica.elements();
                    fields.set(1, Frame.bulk(innerPort(fields.get(1).text())));
                    replicas.add(Frame.array(fields));
                }
                parts.set(2, Frame.array(replicas));
            }
            default -> {}
        }
        return Frame.array(parts);
    }

    /** Port 0 stays, because it marks a tool that follows the stream and is no replica. */
    private String innerPort(String port) {
        return port.equals("0")
                ? port
                : String.valueOf(
                        innerPorts.computeIfAbsent(port, any -> PortLease.any()).port());
    }

    @Override
    public void close() {
        innerPorts.values().forEach(PortLease::close);
    }
}
