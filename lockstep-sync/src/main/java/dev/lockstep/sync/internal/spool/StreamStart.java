package dev.lockstep.sync.internal.spool;

/**
 * A position between two units, at which a replication stream can be resumed.
 *
 * @param history the replication id
 * @param offset the replication offset
 * @param database the one that is selected there. The stream has a SELECT only for a change, and none when it resumes.
 */
public record StreamStart(String history, long offset, int database) {}
