package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import org.jspecify.annotations.Nullable;

/**
 * A MOVED or ASK reply.
 *
 * @param address as the server names it; null if it does not know the name of the other server (?)
 * @param asking whether it holds only for one command, because the slot is migrating
 */
public record Redirect(@Nullable NodeAddress address, boolean asking) {

    /** Reads {@code MOVED 3999 10.0.0.1:6381} and {@code ASK …}; null for another refusal. */
    public static @Nullable Redirect of(String refusal, NodeAddress from) {
        ErrorCode code = ErrorCode.of(refusal);
        if (!code.isRedirect()) {
            return null;
        }
        String hostAndPort = refusal.substring(refusal.lastIndexOf(' ') + 1);
        try {
            int colon = hostAndPort.lastIndexOf(':');
            int port = Integer.parseInt(hostAndPort.substring(colon + 1));
            String host = colon <= 0 ? from.host() : hostAndPort.substring(0, colon);
            NodeAddress named = new NodeAddress(host.replaceAll("[\\[\\]]", ""), port);
            // "?" is an unknown host. No server redirects to itself, so that means another host with the same port.
            boolean unknown = host.equals("?") || named.equals(from);
            return new Redirect(unknown ? null : named, code == ErrorCode.ASK);
        } catch (IllegalArgumentException notAnAddress) {
            return null;
        }
    }
}
