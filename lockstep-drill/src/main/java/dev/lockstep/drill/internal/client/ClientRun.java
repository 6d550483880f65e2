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
    private final ClientAdapter client;
    private final WorkloadKeys keyspace;
    private final LongSupplier nanoClock;
    private final ActorLoop.Counters counters = new ActorLoop.Counters();
    private final List<ActorLoop> workers = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();

    ClientRun(ClientAdapter client, DrillSettings.Load load, long seed, ClientAdapter.Context context) {
        this.client = client;
        this.nanoClock = context.nanoClock();
        ActorGroup actors = ActorGroup.of(load.threads(), seed);
        this.keyspace = new WorkloadKeys(client.name(), actors.writerCount());
        long periodNanos = 1_000_000_000L * load.threads() / load.rate();
        for (Actor actor : actors.actors()) {
            Workload workload = new Workload(actor, actors, keyspace, seed);
            ActorLoop worker = new ActorLoop(
                    actor,
                    context.basicCallsOnly() ? workload::nextBasic : workload::next,
                    client,
                    counters,
                    nanoClock,
                    periodNanos);
            workers.add(worker);
            threads.add(Daemons.create("drill-" + client.name() + "-" + actor.thread(), worker));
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
    void stop(Duration timeout) throws InterruptedException {
        workers.forEach(ActorLoop::stop);
        for (Thread thread : threads) {
            thread.join(timeout.toMillis());
            if (thread.isAlive()) {
                throw new IllegalStateException("A call by " + client.name() + " did not complete within "
                        + timeout.toSeconds() + " s" + ", although every call has a timeout. Stack trace: "
                        + List.of(thread.getStackTrace()));
            }
        }
        for (ActorLoop worker : workers) {
            if (worker.failure() != null) {
                throw new IllegalStateException(
                        "A worker thread of " + client.name() + " exited unexpectedly", worker.failure());
            }
        }
    }

    CallCount count() {
        return new CallCount(
                client.name(),
                counters.ok().sum(),
                counters.failed().sum(),
                counters.unconfirmed().sum(),
                nanoClock.getAsLong(),
                Map.copyOf(counters.bySlot()));
    }

    ClientRecord toRecord() {
        List<RecordedCall> calls = new ArrayList<>();
        workers.forEach(worker -> calls.addAll(worker.calls()));
        return new ClientRecord(
                client.name(), client.settings(), keys(), calls, client.reports(), client.readsByReplica());
    }

    List<Key> keys() {
        return keyspace.keys();
    }

    @Override
    public void close() {
        workers.forEach(ActorLoop::stop);
        client.close();
    }
}
