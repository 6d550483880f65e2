package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.topology.internal.InfoText;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Decides what is told to a server before it is asked to replicate: a pure function. */
final class Greeting {
    /* From Valkey 9.1 on a server writes a snapshot as old replicas read it unless it hears of a newer version, and then fails, again
     * and again, if a hash has fields that expire. In a Redis Cluster a version must not be told: a replica that has one and acknowledges
     * nothing, as we do, holds up CLUSTER SETSLOT. But who does not take a snapshot without a known length is sent the server's own
     * file, in its own form. */

    private static final Pattern MAJOR = Pattern.compile("(\\d+)\\.");
    private static final int FIRST_THAT_CHOOSES = 9;

    private static final Words WITHOUT_LENGTH = Words.of("REPLCONF", "capa", "eof", "capa", "psync2");
    private static final Words WITH_LENGTH = Words.of("REPLCONF", "capa", "psync2");
    /** The first whose form of snapshots is Valkey's own, which {@link RdbFormat} knows. */
    private static final Words VERSION = Words.of("REPLCONF", "version", "9.0.0");

    private Greeting() {}

    static List<Words> of(InfoText info) {
        Matcher version = MAJOR.matcher(String.valueOf(info.field("valkey_version")));
        if (!version.lookingAt() || Integer.parseInt(version.group(1)) < FIRST_THAT_CHOOSES) {
            return List.of(WITHOUT_LENGTH);
        }
        return "cluster".equals(info.field("server_mode")) || "cluster".equals(info.field("redis_mode"))
                ? List.of(WITH_LENGTH)
                : List.of(WITHOUT_LENGTH, VERSION);
    }
}
