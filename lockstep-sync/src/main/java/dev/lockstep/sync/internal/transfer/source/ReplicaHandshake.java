package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.List;

/** Decides which REPLCONF commands precede PSYNC: a pure function. */
final class ReplicaHandshake {
    /* From 9.1 on, Valkey writes a snapshot in the old format unless the replica announces a newer version. That fails, again and
     * again, if a hash has fields that expire. In a Redis Cluster sync must not announce a version: a replica that has one and
     * acknowledges nothing, as sync does, blocks CLUSTER SETSLOT. But a replica without the capability "eof" gets the server's own
     * file, in the server's own format. */

    private static final RespCommand CAPA_WITH_EOF = RespCommand.of("REPLCONF", "capa", "eof", "capa", "psync2");
    private static final RespCommand CAPA_WITHOUT_EOF = RespCommand.of("REPLCONF", "capa", "psync2");
    /** The first version with Valkey's own snapshot format, which {@link RdbFormat} knows. */
    private static final RespCommand VERSION_9_0 = RespCommand.of("REPLCONF", "version", "9.0.0");
    /** The first version with path hashes. A server that has one could write no snapshot for an older replica. */
    private static final RespCommand VERSION_9_2 = RespCommand.of("REPLCONF", "version", "9.2.0");
    /** The same for sets whose members expire. */
    private static final RespCommand VERSION_10_0 = RespCommand.of("REPLCONF", "version", "10.0.0");

    private ReplicaHandshake() {}

    static List<RespCommand> of(InfoText info) {
        ServerVersion server = ServerVersion.of(info);
        if (!server.isValkey() || !server.atLeast(9, 0)) {
            return List.of(CAPA_WITH_EOF);
        }
        return "cluster".equals(info.field("server_mode")) || "cluster".equals(info.field("redis_mode"))
                ? List.of(CAPA_WITHOUT_EOF)
                : List.of(CAPA_WITH_EOF, versionFor(server));
    }

    private static RespCommand versionFor(ServerVersion server) {
        if (server.atLeast(10, 0)) {
            return VERSION_10_0;
        }
        return server.atLeast(9, 2) ? VERSION_9_2 : VERSION_9_0;
    }
}
