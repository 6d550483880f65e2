package dev.lockstep.topology.internal.switchover;

import java.util.List;
import java.util.Set;

/** Reads from ACL LIST whether a user may replicate, for servers without ACL DRYRUN. A pure function. */
final class AclRules {
    /* ACL DRYRUN came with Redis 7.0. ACL LIST gives the rules in the order in which they apply. */

    /** The categories of PSYNC, and all. */
    private static final Set<String> KINDS = Set.of("@all", "@admin", "@slow", "@dangerous", "psync");

    private AclRules() {}

    /** Whether a user may ask for a copy of the data; true also if the answer does not name it. */
    static boolean allowPsync(List<String> users, String user) {
        String start = "user " + user + " ";
        boolean allowed = true;
        for (String line : users) {
            if (line.startsWith(start)) {
                allowed = false;
                for (String rule : line.substring(start.length()).split(" ", -1)) {
                    if (rule.length() > 1 && KINDS.contains(rule.substring(1))) {
                        allowed = rule.startsWith("+");
                    }
                }
            }
        }
        return allowed;
    }
}
