package dev.lockstep.client.internal.runtime;

import java.util.concurrent.atomic.LongAdder;

/** The counters of one client. Its public statistics document each of them. */
public final class Counters {
    public final LongAdder primaryReads = new LongAdder();
    public final LongAdder replicaReads = new LongAdder();
    public final LongAdder fallbacks = new LongAdder();
    public final LongAdder staleAnswers = new LongAdder();
    public final LongAdder held = new LongAdder();
    public final LongAdder rejected = new LongAdder();
    public final LongAdder retried = new LongAdder();
    public final LongAdder confirmed = new LongAdder();
    public final LongAdder lost = new LongAdder();
    public final LongAdder repaired = new LongAdder();
    public final LongAdder forgotten = new LongAdder();
    public final LongAdder failovers = new LongAdder();
    public final LongAdder rollbacks = new LongAdder();
}
