package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.RedisCli;

/** Builds {@code redis-cli} command lines that repair ACL users. */
final class AclCommands {

    private AclCommands() {}

    /** Grants the deployment's user a permission at one node. Runs as the default user, since the other is unlikely to have ACL rights. */
    static String grant(Deployment deployment, NodeAddress node, String permission) {
        String user = deployment.username() == null ? "default" : deployment.username();
        RedisCli asDefaultUser =
                RedisCli.of(deployment.toBuilder().credentials(null, null).build());
        return asDefaultUser.at(node, "ACL SETUSER " + RedisCli.quoted(user) + " " + RedisCli.quoted(permission));
    }

    /** Copies all ACL users of one data node to another. */
    static String copyUsers(RedisCli cli, NodeAddress from, NodeAddress to) {
        return cli.at(from, "ACL LIST") + " | cut -d ' ' -f 2- | xargs -L 1 " + cli.at(to, "ACL SETUSER");
    }
}
