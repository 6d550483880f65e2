package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import java.util.Locale;

/** Explains a server's refusal to replicate, and what to do about it. */
final class PsyncRefusal {

    private PsyncRefusal() {}

    /** Whether a server never replicates, so that trying again is of no use. */
    static boolean isPermanent(String error) {
        return error.toLowerCase(Locale.ROOT).contains("unknown command");
    }

    /** A server that gives up a snapshot only closes the connection, and writes the reason to its log. */
    static Message brokenSnapshot(NodeAddress node, Message reason, boolean saveFailed) {
        return saveFailed
                ? Message.of("sync.psync.save-failed", node)
                : Message.of("sync.psync.snapshot-interrupted", node, reason);
    }

    static Message unanswered(NodeAddress node) {
        return Message.of("sync.psync.snapshot-not-started", node);
    }

    static String legacySyncReply(NodeAddress node) {
        return node + " treated PSYNC as the legacy SYNC command and sent no replication offset, so Lockstep cannot"
                + " replicate from it. Redis does this when PSYNC has been renamed. Restore the command's original"
                + " name, or omit --psync-command to copy key by key";
    }

    /**
     * The server's error with its remedy.
     *
     * @param shown the text that quotes the error, without secrets
     */
    static Message explain(NodeAddress node, String error, Message shown) {
        String code = error.split(" ", 2)[0].toUpperCase(Locale.ROOT);
        Message remedy = switch (code) {
            case "NOAUTH", "WRONGPASS" -> Message.of("sync.psync.wrong-credentials");
            case "NOPERM" -> Message.of("sync.psync.no-permission");
            case "LOADING" -> Message.of("sync.psync.loading");
            case "NOMASTERLINK", "MASTERDOWN" -> Message.of("sync.psync.link-down");
            default -> isPermanent(error) ? Message.of("sync.psync.unsupported") : Message.EMPTY;
        };
        return remedy.isEmpty()
                ? Message.of("sync.psync.rejected", node, shown)
                : Message.of("sync.psync.rejected-because", node, remedy, shown);
    }
}
