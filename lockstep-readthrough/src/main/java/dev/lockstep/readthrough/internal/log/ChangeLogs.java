package dev.lockstep.readthrough.internal.log;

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
