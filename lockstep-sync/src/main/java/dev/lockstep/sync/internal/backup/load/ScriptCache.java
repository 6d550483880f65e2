package dev.lockstep.sync.internal.backup.load;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;

/** The scripts that one server's AOF files have defined so far, so that an EVALSHA can be replayed. Confined to one thread. */
final class ScriptCache {

    private final Map<String, byte[]> scriptsBySha = new HashMap<>();

    void add(byte[] script) {
        try {
            scriptsBySha.put(
                    HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(script)), script);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("SHA-1 is not available in this JVM", e);
        }
    }

    /** Remembers the script of an EVAL. Turns an EVALSHA into EVAL, since its script may have gone to another node of the target. */
    RespCommand toEval(ReplicatedCommand command, RespCommand args) {
        if (command == ReplicatedCommand.EVAL) {
            add(args.bytes(1));
            return args;
        }
        byte[] body = scriptsBySha.get(args.text(1).toLowerCase(Locale.ROOT));
        if (body == null) {
            throw new OperatorNeededException(
                    "EVALSHA calls a script that no earlier command defines. Start a Redis server from this AOF,"
                            + " and load that server's RDB snapshot instead");
        }
        return args.withArg(0, ascii("EVAL")).withArg(1, body);
    }
}
