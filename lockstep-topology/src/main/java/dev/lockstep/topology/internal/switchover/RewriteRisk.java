package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Equipment;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.RedisCommandExecutionException;
import java.util.List;
import java.util.Optional;

/** CONFIG REWRITE copies into a server's file what came from elsewhere, and a server does not start with a module or a user twice. */
final class RewriteRisk {

    private RewriteRisk() {}

    /** The end of a sentence about a server that shows a sign of that risk. No answer rules the risk out. */
    static Optional<String> at(AdminConnection node) {
        String info = node.ask("INFO");
        if ("".equals(new InfoText(info).field("config_file"))) {
            return Optional.empty();
        }
        String twice = "it does not start again if its start command or an included file names ";
        if (new Equipment(List.of(), info).loadsModules()) {
            return Optional.of(twice + "a module or a user");
        }
        return mayDeclareUsers(node, info) ? Optional.of(twice + "a user") : Optional.empty();
    }

    private static boolean mayDeclareUsers(AdminConnection node, String info) {
        try {
            return !has(node, "aclfile")
                    && new Equipment(node.askForList("ACL", "LIST"), info).mayDeclareUsers(has(node, "requirepass"));
        } catch (RedisCommandExecutionException refused) {
            return true; // a user with so few permissions has been declared somewhere
        }
    }

    private static boolean has(AdminConnection node, String setting) {
        return !node.askForMap("CONFIG", "GET", setting)
                .getOrDefault(setting, "")
                .isEmpty();
    }
}
