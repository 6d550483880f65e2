package dev.lockstep.bench;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Runs benchmark rounds: one load pattern on one client for a given time. */
record RoundRunner(int millis) {

    private static final OperatingSystemMXBean PROCESS =
            ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);

    /** Runs rounds that are not measured. */
    void warmUp(List<Contender> contenders, LoadShape shape, int rounds) throws InterruptedException, IOException {
        InterleavedRounds.run(
                contenders, rounds, 0, contender -> run(contender, shape).figures());
    }

    /** @throws IllegalStateException if any call failed or got a wrong reply: then there is nothing to compare */
    RoundResult run(Contender contender, LoadShape shape) throws InterruptedException {
        var running = new AtomicBoolean(true);
        var failure = new AtomicReference<@Nullable Throwable>();
        List<CallingThread> workers = new ArrayList<>();
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < shape.threads(); i++) {
            CallingThread worker = new CallingThread(contender, shape, running::get, failure);
            workers.add(worker);
            threads.add(Thread.ofPlatform().name("bench-" + i).unstarted(worker));
        }
        long serverBeforeNanos = serverCpuNanos();
        long clientBeforeNanos = PROCESS.getProcessCpuTime();
        long startNanos = System.nanoTime();
        threads.forEach(Thread::start);
        Thread.sleep(millis);
        running.set(false);
        for (Thread thread : threads) {
            thread.join();
        }
        long nanos = System.nanoTime() - startNanos;
        long clientCpuNanos = PROCESS.getProcessCpuTime() - clientBeforeNanos;
        long serverCpuNanos = serverCpuNanos() - serverBeforeNanos;
        Throwable cause = failure.get();
        if (cause != null) {
            throw new IllegalStateException(contender.name() + " failed under " + shape.name(), cause);
        }
        long answered =
                workers.stream().mapToLong(CallingThread::completedCalls).sum();
        return new RoundResult(answered, nanos, clientCpuNanos, serverCpuNanos);
    }

    private static long serverCpuNanos() {
        return ProcessHandle.current()
                .descendants()
                .mapToLong(server ->
                        server.info().totalCpuDuration().orElse(Duration.ZERO).toNanos())
                .sum();
    }
}
