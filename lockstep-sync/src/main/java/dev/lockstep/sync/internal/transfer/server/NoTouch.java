package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;

/** Decides whether a server gets {@code CLIENT NO-TOUCH ON}, with which reads do not change what it evicts. A pure function. */
public final class NoTouch {
    /* Some releases crash when such a client reads a key of a moving slot, or wakes a blocked client: they look at the running command
     * while none runs (redis/redis#14415, valkey-io/valkey#2347). Both the fault and its fix went into patch releases, so only minor
     * versions that began after the fix are trusted. */

    /** A build of any age from the main branch calls itself 255.255.255. */
    private static final int UNRELEASED = 255;

    private NoTouch() {}

    /** @param server its reply to {@code INFO server} */
    public static boolean isSafe(InfoText server) {
        ServerVersion version = ServerVersion.of(server);
        boolean isFixed = version.isValkey() ? version.atLeast(9, 0) : version.atLeast(8, 4);
        return isFixed && version.major() < UNRELEASED;
    }
}
