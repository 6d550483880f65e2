package dev.lockstep.client.internal.runtime;

import java.util.concurrent.atomic.LongAdder;

/** The counters of one client. {@code LockstepStats} publishes them. */
public final class Counters {
    public final LongAdder primaryReads = new LongAdder();
    public final LongAdder replicaReads = new LongAdder();
    public final LongAdder fallbacksToPrimary = new LongAdder();
    public final LongAdder staleRepliesDiscarded = new LongAdder();
    public final LongAdder callsHeld = new LongAdder();
    public final LongAdder callsRejected = new LongAdder();
    public final LongAdder callsRetried = new LongAdder();
    public final LongAdder writesConfirmed = new LongAdder();
    public final LongAdder writesLost = new LongAdder();
    public final LongAdder keysRepaired = new LongAdder();
    public final LongAdder writesEvictedFromJournal = new LongAdder();
    public final LongAdder failovers = new LongAdder();
    public final LongAdder rollbacks = new LongAdder();
}
