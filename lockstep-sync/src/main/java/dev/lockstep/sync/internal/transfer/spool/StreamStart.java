package dev.lockstep.sync.internal.transfer.spool;

/**
 * A position between two commands, outside a transaction, at which a replication stream can be resumed.
 *
 * @param database the one that is selected there. The stream has a SELECT only for a change, and none when it resumes.
 */
public record StreamStart(String replicationId, long offset, int database) {}
