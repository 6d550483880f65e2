package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.log.WrongSetUpException;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;

/** Reports a problem of Lockstep's own tables together with all that the change log lacks. */
public final class SetUpReport {

    private SetUpReport() {}

    /**
     * Checks the log, and returns the text of the report.
     *
     * @param tablesSql creates Lockstep's tables and grants access to them. It is printed first, since the follower's grants need them
     */
    public static String of(
            SQLException tablesError, List<String> tablesSql, LogContext logs, Map<String, List<Rule>> rulesByCache)
            throws InterruptedException {
        SetUpProblems problems = new SetUpProblems();
        problems.add(SetUpProblems.describe(tablesError), tablesSql.toArray(String[]::new));
        try (ChangeLog log = ChangeLogs.create(logs, rulesByCache, null)) {
            log.check(warning -> {}); // the start that succeeds logs them
        } catch (SQLException e) {
            if (e instanceof WrongSetUpException refusal && refusal.problems != null) {
                problems.addAll(refusal.problems);
            } else {
                problems.add(SetUpProblems.describe(e));
            }
        }
        problems.removeMessagesStartingWith(LogContext.GATE_ACCESS_PREFIX); // the same cause
        return problems.toReport(logs.setUpContext());
    }
}
