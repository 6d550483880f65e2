package dev.lockstep.readthrough.internal.follow.log;

import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.util.Set;
import javax.sql.DataSource;

/**
 * What the check of the database's set-up needs to report all problems at once. Without it, the user would fix one problem, such as a
 * refused login, and learn of the next only after restarting the application.
 *
 * @param dataSource the application's pool, through which the check goes on where the follower's own user lacks access
 * @param address names the database in messages, without secrets
 * @param refusedRules a thread-safe set, to which each failed check on PostgreSQL adds its rules. Later checks suggest SQL that suits those
 *     rules too, since caches may share a table, and a table has only one replica identity.
 */
public record SetUpContext(DataSource dataSource, String address, Set<Rule> refusedRules) {}
