package dev.lockstep.topology.internal.switchover;

import java.util.List;
import java.util.Set;

/** Reads from ACL LIST whether a user may replicate, for servers without ACL DRYRUN. A pure function. */
final class AclRules {
    /* ACL DRYRUN came with Redis 7.0. ACL LIST gives the rules in the order in which they apply. */

    /** The command itself, and the ACL categories that include it. */
    private static final Set<String> PSYNC_RULE_NAMES = Set.of("@all", "@admin", "@slow", "@dangerous", "psync");

    private AclRules() {}

    /** Whether the user may run PSYNC; true also if the user is not listed. */
    static boolean isPsyncAllowed(List<String> aclList, String user) {
        String prefix = "user " + user + " ";
        boolean allowed = true;
        for (String line : aclList) {
            if (line.startsWith(prefix)) {
                allowed = false;
                for (String rule : line.substring(prefix.length()).split(" ", -1)) {
                    if (rule.length() > 1 && PSYNC_RULE_NAMES.contains(rule.substring(1))) {
                        allowed = rule.startsWith("+");
                    }
                }
            }
        }
        return allowed;
    }
}
