package dev.lockstep.readthrough.internal.jdbc;

import dev.lockstep.readthrough.internal.protocol.GateState;

/**
 * The gate's row as it was read.
 *
 * @param version grows by one with each change
 * @param state the text of a {@link GateState}
 * @param counts false if the database may have forgotten commits since this was written, or nobody has written it yet. Then
 *     the row only says which numbers are used up, and the caller must replace them all by {@link GateTable#change}
 */
public record GateRow(long version, String state, boolean counts) {}
