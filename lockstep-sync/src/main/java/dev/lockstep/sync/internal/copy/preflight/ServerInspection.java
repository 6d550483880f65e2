package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.PermissionProbe;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Queries one server for what the checks need: INFO, settings, RDB format, clock skew and permissions. Confined to one thread. */
final class ServerInspection {

    private final ServerConnection server;

    /** @param server the connection, which may be left inside a transaction by {@link #facts} and must not be reused */
    ServerInspection(ServerConnection server) {
        this.server = server;
    }

    /** @param needed the commands that a copy sends to this server */
    ServerFacts facts(List<RespCommand> needed, LongSupplier wallClockMillis, String... settings)
            throws RetryLaterException, InterruptedException {
        ServerFacts basic = Readiness.readFacts(server, settings);
        long startMillis = wallClockMillis.getAsLong();
        long serverMillis = ExpiryQuery.parseTimeMillis(server.callOrError("TIME"));
        // The server is assumed to have read its clock halfway through the round trip. Its time is 0 if it refused.
        long localMillis = startMillis + (wallClockMillis.getAsLong() - startMillis) / 2;
        return new ServerFacts(
                basic.address(),
                basic.info(),
                basic.config(),
                indexes(),
                format(),
                libraryCount(),
                serverMillis == 0 ? 0 : serverMillis - localMillis,
                probePermissions(needed));
    }

    /** The format in which the server writes values; null if unknown. FUNCTION DUMP shows it without needing a key, since Redis 7.0. */
    @Nullable
    RdbFormat format() throws RetryLaterException, InterruptedException {
        byte[] dump = Readiness.call(server, RespCommand.of("FUNCTION", "DUMP")).bytes();
        return dump == null
                ? RdbFormat.before7(ServerVersion.asRedis(server.facts().info()))
                : RdbFormat.ofPayload(dump);
    }

    int libraryCount() throws RetryLaterException, InterruptedException {
        return server.callOrError("FUNCTION", "LIST").elements().size();
    }

    private @Nullable List<String> indexes() throws RetryLaterException, InterruptedException {
        Reply reply = server.callOrError("FT._LIST");
        return reply instanceof Reply.Failure failure && failure.is(ErrorCode.NOPERM)
                ? null
                : reply.elements().stream()
                        .map(name -> String.valueOf(name.string()))
                        .toList();
    }

    /** This must be the connection's last use; see {@link PermissionProbe}. */
    ServerFacts.Permissions probePermissions(List<RespCommand> needed)
            throws RetryLaterException, InterruptedException {
        String user = Readiness.call(server, RespCommand.of("ACL", "WHOAMI")).string();
        return new PermissionProbe(server).classify(user, needed);
    }
}
