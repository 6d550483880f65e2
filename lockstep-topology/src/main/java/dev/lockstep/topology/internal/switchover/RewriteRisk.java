package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.Equipment;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.RedisCommandExecutionException;
import java.util.List;
import java.util.Optional;

/**
 * Detects whether {@code CONFIG REWRITE} may keep a server from restarting. The command copies modules and users from the command line or
 * included files into the main configuration file, and a server refuses to start if one is declared twice.
 */
final class RewriteRisk {

    private RewriteRisk() {}

    /** Returns a phrase for a warning if the server shows signs of that risk. An empty result does not rule the risk out. */
    static Optional<String> assess(AdminConnection node) {
        String info = node.execute("INFO");
        if ("".equals(new InfoText(info).field("config_file"))) {
            return Optional.empty();
        }
        String warningPrefix = "the server will fail to restart if its command line or an included file declares ";
        // Equipment parses a server's ACL users and modules. Only the modules are needed here.
        if (new Equipment(List.of(), info).loadsModules()) {
            return Optional.of(warningPrefix + "a module or a user");
        }
        return mayDeclareUsers(node, info) ? Optional.of(warningPrefix + "a user") : Optional.empty();
    }

    private static boolean mayDeclareUsers(AdminConnection node, String info) {
        try {
            return !isSet(node, "aclfile")
                    && new Equipment(node.executeForList("ACL", "LIST"), info)
                            .mayDeclareUsers(isSet(node, "requirepass"));
        } catch (RedisCommandExecutionException refused) {
            return true; // a user with so few permissions has been declared somewhere
        }
    }

    private static boolean isSet(AdminConnection node, String setting) {
        return !node.executeForMap("CONFIG", "GET", setting)
                .getOrDefault(setting, "")
                .isEmpty();
    }
}
