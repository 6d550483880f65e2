package dev.lockstep.drill.internal.client;

import java.util.SplittableRandom;

/** Generates the calls of one actor deterministically from a seed. Most calls use registers. Not thread-safe. */
final class Workload {
    private final Actor actor;
    private final ActorGroup actors;
    private final WorkloadKeys keyspace;
    private final SplittableRandom random;
    private final long[] sequenceByRegister = new long[WorkloadKeys.REGISTERS_PER_WRITER];
    private long appended;
    private long appendedDurably;
    private long appendedToOne;
    private int lastWrittenRegister;

    /**
     * The next call to make.
     *
     * @param value the value to write or append; 0 for other operations
     * @param handOver whether to continue in a new session, created from the current one's token, before the call
     */
    record PlannedCall(Op op, Key key, long value, boolean handOver) {

        static PlannedCall inSameSession(Op op, Key key, long value) {
            return new PlannedCall(op, key, value, /* handOver= */ false);
        }
    }

    Workload(Actor actor, ActorGroup actors, WorkloadKeys keyspace, long seed) {
        this.actor = actor;
        this.actors = actors;
        this.keyspace = keyspace;
        this.random = new SplittableRandom(seed * 31 + actor.thread());
    }

    /**
     * Draws the next call.
     *
     * <ul>
     *   <li>An actor with a staleness bound only reads, half of the time through its near cache.
     *   <li>Other readers: 50% replica reads, 25% session reads, 25% near-cache reads.
     *   <li>Writers: 26% SET, 5% INCR, 9% RPUSH, 28% replica reads, 12% session reads, 11% near-cache reads, 9% primary reads.
     * </ul>
     *
     * <p>One in 100 SETs and one in 200 reads request a session hand-over.
     */
    PlannedCall next() {
        if (actor.boundNanos() > 0) {
            return read(random.nextBoolean() ? Op.READ_BOUNDED : Op.READ_NEAR_BOUNDED, anyRegister());
        }
        int roll = random.nextInt(100);
        if (!actors.isWriter(actor)) {
            return read(roll < 50 ? Op.READ_REPLICA : roll < 75 ? Op.READ_SESSION : Op.READ_NEAR, anyRegister());
        }
        int thread = actor.thread();
        if (roll < 26) {
            lastWrittenRegister = random.nextInt(WorkloadKeys.REGISTERS_PER_WRITER);
            return new PlannedCall(
                    Op.WRITE,
                    keyspace.register(thread, lastWrittenRegister),
                    ++sequenceByRegister[lastWrittenRegister],
                    random.nextInt(100) == 0);
        } else if (roll < 31) {
            return PlannedCall.inSameSession(Op.INCREMENT, keyspace.counter(thread), 0);
        } else if (roll < 36) {
            return PlannedCall.inSameSession(Op.APPEND, keyspace.list(thread), ++appended);
        } else if (roll < 38) {
            return PlannedCall.inSameSession(Op.APPEND_DURABLE, keyspace.durableList(thread), ++appendedDurably);
        } else if (roll < 40) {
            return PlannedCall.inSameSession(Op.APPEND_TO_ONE, keyspace.oneReplicaList(thread), ++appendedToOne);
        }
        Op op = roll < 68 ? Op.READ_REPLICA : roll < 80 ? Op.READ_SESSION : roll < 91 ? Op.READ_NEAR : Op.READ_PRIMARY;
        return read(op, chooseRegisterToRead());
    }

    /** As {@link #next}, with an ordinary call in place of each that needs a feature of Lockstep. */
    PlannedCall nextBasic() {
        PlannedCall next = next();
        Op op = switch (next.op()) {
            case APPEND_DURABLE, APPEND_TO_ONE -> Op.APPEND;
            case READ_NEAR, READ_BOUNDED, READ_NEAR_BOUNDED -> Op.READ_SESSION;
            default -> next.op();
        };
        return PlannedCall.inSameSession(op, next.key(), next.value());
    }

    private PlannedCall read(Op op, Key key) {
        return new PlannedCall(op, key, 0, random.nextInt(200) == 0);
    }

    /** Mostly the register written last, which a replica is least likely to have. Otherwise one of the same session, or any register. */
    private Key chooseRegisterToRead() {
        int roll = random.nextInt(100);
        if (roll < 55) {
            return keyspace.register(actor.thread(), lastWrittenRegister);
        } else if (roll < 85) {
            int peer = actors.firstWriterInSession(actor) + random.nextInt(actors.writerCountInSession(actor));
            return keyspace.register(peer, random.nextInt(WorkloadKeys.REGISTERS_PER_WRITER));
        }
        return anyRegister();
    }

    private Key anyRegister() {
        return keyspace.register(random.nextInt(keyspace.writers()), random.nextInt(WorkloadKeys.REGISTERS_PER_WRITER));
    }
}
