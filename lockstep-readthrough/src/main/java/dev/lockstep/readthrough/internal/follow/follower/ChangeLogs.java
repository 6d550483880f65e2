package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.readthrough.internal.follow.catalog.TableDiscovery;
import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.WrongSetUpException;
import dev.lockstep.readthrough.internal.follow.mysql.MysqlLog;
import dev.lockstep.readthrough.internal.follow.postgres.PostgresLog;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Creates the reader for a database's kind of change log. */
public final class ChangeLogs {

    private ChangeLogs() {}

    /**
     * Creates a log that is not yet open.
     *
     * @param discovery adds further rules when the log is opened; null for none
     */
    public static ChangeLog create(
            LogContext context, Map<String, List<Rule>> rulesByCache, @Nullable TableDiscovery discovery)
            throws WrongSetUpException {
        if (context.isMysql()) {
            return new MysqlLog(context, rulesByCache, discovery);
        }
        LogContext.requireClass("org.postgresql.PGConnection", "org.postgresql:postgresql");
        return new PostgresLog(context, rulesByCache, discovery);
    }
}
