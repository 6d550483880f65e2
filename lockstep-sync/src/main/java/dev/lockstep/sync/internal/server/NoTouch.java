package dev.lockstep.sync.internal.server;

import dev.lockstep.topology.internal.InfoText;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Decides whether a server gets {@code CLIENT NO-TOUCH ON}, with which reads do not change what it evicts. A pure function. */
public final class NoTouch {
    /* Some releases crash when such a client reads a key of a moving slot, or wakes a blocked client: they look at the running command
     * while none runs (redis/redis#14415, valkey-io/valkey#2347). Both the fault and its fix went into patch releases, so only lines
     * that began after the fix are trusted. */

    private static final Pattern LINE = Pattern.compile("(\\d{1,4})\\.(\\d{1,2})\\b");
    private static final int REDIS_SINCE = 804;
    private static final int VALKEY_SINCE = 900;

    private NoTouch() {}

    /** @param server its reply to {@code INFO server} */
    public static boolean isSafe(InfoText server) {
        String valkey = server.field("valkey_version");
        Matcher line = LINE.matcher(String.valueOf(valkey != null ? valkey : server.field("redis_version")));
        return line.lookingAt()
                && 100 * Integer.parseInt(line.group(1)) + Integer.parseInt(line.group(2))
                        >= (valkey != null ? VALKEY_SINCE : REDIS_SINCE);
    }
}
