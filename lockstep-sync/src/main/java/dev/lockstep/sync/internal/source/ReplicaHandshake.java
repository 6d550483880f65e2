package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.List;

/** Decides which REPLCONF commands precede PSYNC: a pure function. */
final class ReplicaHandshake {
    /* From 9.1 on, Valkey writes a snapshot in the old format unless the replica announces a newer version. That fails, again and
     * again, if a hash has fields that expire. In a Redis Cluster sync must not announce a version: a replica that has one and
     * acknowledges nothing, as sync does, blocks CLUSTER SETSLOT. But a replica without the capability "eof" gets the server's own
     * file, in the server's own format. */

    private static final CommandWords WITHOUT_LENGTH = CommandWords.of("REPLCONF", "capa", "eof", "capa", "psync2");
    private static final CommandWords WITH_LENGTH = CommandWords.of("REPLCONF", "capa", "psync2");
    /** The first version with Valkey's own snapshot format, which {@link RdbFormat} knows. */
    private static final CommandWords VERSION = CommandWords.of("REPLCONF", "version", "9.0.0");
    /** The first version with path hashes. A server that has one could write no snapshot for an older replica. */
    private static final CommandWords WITH_PATH_HASHES = CommandWords.of("REPLCONF", "version", "9.2.0");
    /** The same for sets whose members expire. */
    private static final CommandWords WITH_MEMBER_TIMES = CommandWords.of("REPLCONF", "version", "10.0.0");

    private ReplicaHandshake() {}

    static List<CommandWords> of(InfoText info) {
        ServerVersion server = ServerVersion.of(info);
        if (!server.isValkey() || !server.atLeast(9, 0)) {
            return List.of(WITHOUT_LENGTH);
        }
        CommandWords version =
                server.atLeast(10, 0) ? WITH_MEMBER_TIMES : server.atLeast(9, 2) ? WITH_PATH_HASHES : VERSION;
        return "cluster".equals(info.field("server_mode")) || "cluster".equals(info.field("redis_mode"))
                ? List.of(WITH_LENGTH)
                : List.of(WITHOUT_LENGTH, version);
    }
}
