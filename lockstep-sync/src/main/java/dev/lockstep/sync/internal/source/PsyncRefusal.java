package dev.lockstep.sync.internal.source;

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
    static String brokenSnapshot(NodeAddress node, String reason, boolean saveFailed) {
        return saveFailed
                ? node + " cannot save a snapshot (rdb_last_bgsave_status:err), and its log says why. Give its folder"
                        + " (CONFIG GET dir) room and write access, or set repl-diskless-sync to yes there"
                : "the snapshot of " + node + " broke off: " + reason
                        + ". If that happens again, the server's log says why,"
                        + " such as no memory for the fork, or client-output-buffer-limit replica. Otherwise check the network";
    }

    static String unanswered(NodeAddress node) {
        return node
                + " has not begun its snapshot. It may still be writing another one. If that one's receiver is gone, repl-timeout ends it";
    }

    static String legacySyncReply(NodeAddress node) {
        return node
                + " answered with a snapshot without a position, as to the old SYNC; expected +FULLRESYNC. A server does so if"
                + " rename-command has renamed PSYNC. Leave out --psync-command for a copy key by key, or give the"
                + " command its own name back";
    }

    /**
     * The server's error with its remedy.
     *
     * @param shown the text that quotes the error, without secrets
     */
    static String explain(NodeAddress node, String error, String shown) {
        String code = error.split(" ", 2)[0].toUpperCase(Locale.ROOT);
        String remedy = switch (code) {
            case "NOAUTH", "WRONGPASS" -> "it does not accept the user and password; correct those of the URI";
            case "NOPERM" -> "the user may not replicate; allow it with ACL SETUSER … +ping +replconf +psync +info";
            case "LOADING" -> "it is loading its data; it is tried again";
            case "NOMASTERLINK", "MASTERDOWN" ->
                "it is a replica without a connection to its primary; it is tried again, or another node is";
            default ->
                isPermanent(error)
                        ? "it does not offer replication, as some managed services do not; ask the provider for PSYNC,"
                                + " and give its name with --psync-command"
                        : "";
        };
        return remedy.isEmpty() ? node + " refuses: " + shown : node + ": " + remedy + ". It says: " + shown;
    }
}
