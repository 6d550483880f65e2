package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.internal.faults.CallCount;
import dev.lockstep.drill.internal.faults.Daemons;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/** Runs one client of a drill: starts its threads on its keys, and collects their history. */
final class ClientRun implements AutoCloseable {
    private final Subject subject;
    private final WorkloadKeys keyspace;
    private final LongSupplier clock;
    private final ActorLoop.Tally tally = new ActorLoop.Tally();
    private final List<ActorLoop> workers = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();

    ClientRun(Subject subject, DrillSettings.Load load, long seed, Subject.Context context) {
        this.subject = subject;
        this.clock = context.clock();
        Crew crew = Crew.of(load.threads(), seed);
        this.keyspace = new WorkloadKeys(subject.name(), crew.writers());
        long period = 1_000_000_000L * load.threads() / load.rate();
        for (Actor actor : crew.actors()) {
            Workload workload = new Workload(actor, crew, keyspace, seed);
            ActorLoop worker = new ActorLoop(
                    actor,
                    context.basicCallsOnly() ? workload::nextBasic : workload::next,
                    subject,
                    tally,
                    clock,
                    period);
            workers.add(worker);
            threads.add(Daemons.create("drill-" + subject.name() + "-" + actor.thread(), worker));
        }
    }

    void start() {
        threads.forEach(Thread::start);
    }

    /**
     * Waits for the calls in flight.
     *
     * @throws IllegalStateException if one of them does not end, or a thread had ended too soon
     */
    void stop(Duration within) throws InterruptedException {
        workers.forEach(ActorLoop::stop);
        for (Thread thread : threads) {
            thread.join(within.toMillis());
            if (thread.isAlive()) {
                throw new IllegalStateException("A call of " + subject.name() + " did not end within " + within
                        + ", although each is bound to its timeout. It waits at "
                        + List.of(thread.getStackTrace()));
            }
        }
        for (ActorLoop worker : workers) {
            if (worker.failure() != null) {
                throw new IllegalStateException("A thread of " + subject.name() + " ended too soon", worker.failure());
            }
        }
    }

    CallCount count() {
        return new CallCount(
                subject.name(),
                tally.ok().sum(),
                tally.failed().sum(),
                tally.unconfirmed().sum(),
                clock.getAsLong(),
                Map.copyOf(tally.bySlot()));
    }

    ClientRecord record() {
        List<RecordedCall> calls = new ArrayList<>();
        workers.forEach(worker -> calls.addAll(worker.calls()));
        return new ClientRecord(
                subject.name(), subject.settings(), keys(), calls, subject.reports(), subject.readsByReplica());
    }

    /** The keys that this client uses. */
    List<Key> keys() {
        return keyspace.keys();
    }

    @Override
    public void close() {
        workers.forEach(ActorLoop::stop);
        subject.close();
    }
}
