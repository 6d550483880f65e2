package dev.lockstep.local;

import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * Tracks the Pub/Sub subscriptions of one proxied connection from the server's confirmations, so that they can be restored on another
 * server.
 */
final class Subscriptions {
    /** The channels or patterns, by the command that subscribes to them. */
    private final Map<String, Set<String>> channelsByCommand = Map.of(
            "SUBSCRIBE",
            new LinkedHashSet<>(),
            "PSUBSCRIBE",
            new LinkedHashSet<>(),
            "SSUBSCRIBE",
            new LinkedHashSet<>());

    /** Whether the last confirmation came as a RESP2 array rather than a RESP3 push. */
    private boolean resp2;

    /** Whether a command is answered by one confirmation for each channel or pattern. */
    boolean isSubscriptionCommand(String command) {
        return command.endsWith("SUBSCRIBE") && channelsByCommand.containsKey(toSubscribeCommand(command));
    }

    private static String toSubscribeCommand(String command) {
        return command.replace("UNSUB", "SUB");
    }

    /**
     * Returns the type of a push in upper case, such as MESSAGE or SUBSCRIBE; empty for an ordinary reply. A confirmation updates the
     * subscriptions.
     *
     * @param pendingCommand the command whose reply is due
     */
    String trackPush(Frame frame, String pendingCommand) throws ProtocolException {
        // A RESP3 push has the type '>'. In RESP2 a push is a plain array ('*'), and can occur only while the
        // connection is subscribing or subscribed.
        boolean mayBePush = frame.type() == '>'
                || (frame.type() == '*' && (isSubscriptionCommand(pendingCommand) || (resp2 && hasAny())));
        List<Frame> parts = mayBePush ? frame.elements() : List.of();
        if (parts.isEmpty()) {
            return "";
        }
        String kind = parts.get(0).text().toUpperCase(Locale.ROOT);
        Set<String> channels = channelsByCommand.get(toSubscribeCommand(kind));
        // Not a confirmation: either a message or other push, or an ordinary reply.
        if (channels == null || parts.size() < 2) {
            return frame.type() == '>' || kind.endsWith("MESSAGE") ? kind : "";
        }
        resp2 = frame.type() == '*';
        // Only the subscribe commands are keys of the map, so any other kind confirms an unsubscribe.
        if (channelsByCommand.containsKey(kind)) {
            channels.add(parts.get(1).text());
        } else {
            channels.remove(parts.get(1).text());
        }
        return kind;
    }

    /**
     * Whether the request has received all its confirmations: one per named channel. An unsubscribe without names is complete when no
     * subscription of its kind is left.
     */
    boolean isFullyConfirmed(Request request, int confirmations) {
        return request.args().size() > 1
                ? confirmations == request.args().size() - 1
                : channelsByCommand
                        .getOrDefault(toSubscribeCommand(request.name()), Set.of())
                        .isEmpty();
    }

    boolean hasAny() {
        return channelsByCommand.values().stream().anyMatch(channels -> !channels.isEmpty());
    }

    void clear() {
        channelsByCommand.values().forEach(Set::clear);
    }

    List<Request> resubscribeCommands() {
        List<Request> requests = new ArrayList<>();
        channelsByCommand.forEach(
                (command, channels) -> channels.forEach(name -> requests.add(Request.of(command, name))));
        return requests;
    }
}
