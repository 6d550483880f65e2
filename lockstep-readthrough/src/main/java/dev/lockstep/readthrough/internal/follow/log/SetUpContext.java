package dev.lockstep.readthrough.internal.follow.log;

import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.util.Set;
import javax.sql.DataSource;

/**
 * What a check of the set-up takes from the application, to report in one start what would otherwise show only in the next.
 *
 * @param dataSource shows the server and the tables that the follower's own user cannot reach yet
 * @param address names the database in messages, without secrets
 * @param refusedRules those of the caches whose check has failed so far; thread-safe
 */
public record SetUpContext(DataSource dataSource, String address, Set<Rule> refusedRules) {}
