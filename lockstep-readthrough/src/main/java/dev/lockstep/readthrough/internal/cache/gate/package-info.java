/**
 * Polls and updates the gate: the database row that records which replication history of Redis holds valid entries.
 * Updating it after a Redis failover invalidates the older entries. Not API.
 */
@NullMarked
package dev.lockstep.readthrough.internal.cache.gate;

import org.jspecify.annotations.NullMarked;
