package dev.lockstep.readthrough.internal.follow.log;

/**
 * The SQL fragments with which a change log reader queries {@code lockstep_gate}, and verifies that it is on the primary.
 *
 * @param schema the table's schema
 * @param table the qualified table name, with the schema quoted
 * @param serverIdExpression uniquely identifies the server
 * @param refusesWritesExpression true on a replica, and on a former primary
 */
public record GateSql(String schema, String table, String serverIdExpression, String refusesWritesExpression) {}
