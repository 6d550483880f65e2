package dev.lockstep.readthrough.internal.cache.jdbc;

import dev.lockstep.readthrough.internal.cache.protocol.GateState;

/**
 * The gate's row, as read from the database.
 *
 * @param version incremented by each update, for compare-and-set
 * @param isValid false if the row was never written, does not list this process's format, or the database may have lost commits since then
 *     (in a crash or failover). The caller must then reset the gate
 */
public record GateRow(long version, GateState state, boolean isValid) {

    public GateRow invalid() {
        return new GateRow(version, state, false);
    }
}
