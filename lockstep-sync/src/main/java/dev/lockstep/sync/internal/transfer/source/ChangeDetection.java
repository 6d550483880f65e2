package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ChangeFeed;
import dev.lockstep.sync.internal.transfer.server.CommandProbe;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.NodeAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How a key-by-key copy (used where PSYNC is refused) learns which source keys have changed.
 *
 * @param certain whether the servers are known to report all changes; if not, a full scan has to confirm it
 * @param fallbackReason the servers' replies that ruled out the better kinds; empty for tracking
 */
public record ChangeDetection(Kind kind, boolean certain, String fallbackReason) {

    /** From the best to the worst. */
    public enum Kind {
        /** CLIENT TRACKING. */
        TRACKING,
        /** Keyspace notifications. */
        EVENTS,
        /** No notifications: only repeated full scans find changes. */
        NONE;

        /** Begins a feed of this kind, which must not be {@link #NONE}. */
        public ChangeFeed open(ServerAccess source, NodeAddress node, ChangeFeed.Listener listener)
                throws RetryLaterException, InterruptedException {
            return this == TRACKING
                    ? ChangeFeed.tracking(source, node, listener)
                    : ChangeFeed.events(source, node, listener);
        }
    }

    private static final String SETTING = "notify-keyspace-events";
    public static final RespCommand GET_SETTING = RespCommand.of("CONFIG", "GET", SETTING);

    private static final ChangeFeed.Listener IGNORE = new ChangeFeed.Listener() {
        @Override
        public void onKeyChanged(byte[] key) {}

        @Override
        public void onFlush() {}

        @Override
        public void onDisconnected(String reason) {}
    };

    /** Finds the best kind that all these primaries allow, by opening trial subscriptions. It changes no server setting. */
    public static ChangeDetection probe(ServerAccess source, List<NodeAddress> primaries)
            throws RetryLaterException, InterruptedException {
        String noTracking = trackingRefusal(source, primaries);
        if (noTracking == null) {
            return new ChangeDetection(Kind.TRACKING, /* certain= */ true, "");
        }
        boolean certain = true;
        for (NodeAddress node : primaries) {
            try (ServerConnection probe = source.probe(node)) {
                String flags = probe.setting(SETTING);
                if (flags != null && !enablesAllEvents(flags)) {
                    return none(
                            noTracking,
                            "the source's notify-keyspace-events is '" + flags + "' but must include E and A");
                }
                certain &= flags != null; // a service may hide the setting
            }
            CommandProbe.Attempt subscribe =
                    () -> ChangeFeed.events(source, node, IGNORE).close();
            String noEvents = CommandProbe.findRefusal(source, node, "PSUBSCRIBE", subscribe);
            if (noEvents != null) {
                return none(noTracking, noEvents);
            }
        }
        return new ChangeDetection(Kind.EVENTS, certain, noTracking);
    }

    private static ChangeDetection none(String noTracking, String noEvents) {
        return new ChangeDetection(Kind.NONE, /* certain= */ false, noTracking + ", and " + noEvents);
    }

    /** Describes the error with which a primary permanently refuses client tracking; null if all accept it. */
    public static @Nullable String trackingRefusal(ServerAccess access, List<NodeAddress> primaries)
            throws RetryLaterException, InterruptedException {
        for (NodeAddress node : primaries) {
            CommandProbe.Attempt track =
                    () -> ChangeFeed.tracking(access, node, IGNORE).close();
            String refusal = CommandProbe.findRefusal(access, node, "HELLO 3 or CLIENT TRACKING", track);
            if (refusal != null) {
                return refusal;
            }
        }
        return null;
    }

    /** Whether a reply to {@link #GET_SETTING} shows that the server sends an event for each change. */
    public static boolean sendsAllEvents(Reply config) {
        return enablesAllEvents(config.field(SETTING).string());
    }

    private static boolean enablesAllEvents(@Nullable String flags) {
        return flags != null && flags.contains("E") && flags.contains("A");
    }

    /** A sentence for the user, without its full stop. */
    public String describe() {
        return switch (kind) {
            case TRACKING -> "Changed keys are detected with CLIENT TRACKING";
            case EVENTS ->
                "Changed keys are detected with keyspace events, because " + fallbackReason
                        + (certain
                                ? ""
                                : ". Sync cannot check whether the source's notify-keyspace-events includes E and"
                                        + " A, so it also rescans all keys continuously until it has confirmed that"
                                        + " the events cover all changes");
            case NONE ->
                "Changed keys cannot be detected, because " + fallbackReason + ". As a result, all keys are"
                        + " rescanned continuously, and the target lags by one full scan";
        };
    }
}
