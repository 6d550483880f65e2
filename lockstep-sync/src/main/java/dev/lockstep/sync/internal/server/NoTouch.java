package dev.lockstep.sync.internal.server;

import dev.lockstep.topology.internal.InfoText;

/** Decides whether a server gets {@code CLIENT NO-TOUCH ON}, with which reads do not change what it evicts. A pure function. */
public final class NoTouch {
    /* Some releases crash when such a client reads a key of a moving slot, or wakes a blocked client: they look at the running command
     * while none runs (redis/redis#14415, valkey-io/valkey#2347). Both the fault and its fix went into patch releases, so only lines
     * that began after the fix are trusted. */

    private static final int REDIS_SINCE = 804;
    private static final int VALKEY_SINCE = 900;
    /** A build of any age from the main branch calls itself 255.255.255. */
    private static final int UNRELEASED = 25_500;

    private NoTouch() {}

    /** @param server its reply to {@code INFO server} */
    public static boolean isSafe(InfoText server) {
        boolean valkey = server.field("valkey_version") != null;
        int line = ServerFacts.line(server, valkey ? "valkey_version" : "redis_version");
        return line >= (valkey ? VALKEY_SINCE : REDIS_SINCE) && line < UNRELEASED;
    }
}
