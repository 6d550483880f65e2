package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.probe.DataListener;
import dev.lockstep.watch.internal.history.DataSample;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;

/** Passes samples of the primaries' key counts from the topology thread to the thread of {@code Watch}. Thread-safe. */
public final class DataSampleBuffer implements DataListener {

    private static final int MAX_SAMPLES_PER_NODE = 8;

    private final Clock clock;
    private final Supplier<Duration> interval;
    private final Map<NodeAddress, List<DataSample>> samplesByAddress = new HashMap<>();

    public DataSampleBuffer(Clock clock, Supplier<Duration> interval) {
        this.clock = clock;
        this.interval = interval;
    }

    @Override
    public Duration interval() {
        return interval.get();
    }

    /**
     * Samples queue up until the topology accepts the server as primary. On overflow a process's first sample is kept, since it shows the
     * data that it started with.
     */
    @Override
    public void answered(NodeAddress primary, String info) {
        DataSample sample = DataSample.of(primary.toString(), info, clock.millis());
        if (sample != null) {
            synchronized (this) {
                List<DataSample> samples = samplesByAddress.computeIfAbsent(primary, _ -> new ArrayList<>());
                samples.add(sample);
                if (samples.size() > MAX_SAMPLES_PER_NODE) {
                    samples.remove(samples.get(0).isSameProcess(samples.get(1)) ? 1 : 0);
                }
            }
        }
    }

    /** Removes and returns the samples of this node's process, oldest first. Behind a proxy, others may have come from another process. */
    synchronized List<DataSample> drain(Node primary) {
        List<DataSample> samples =
                Objects.requireNonNullElse(samplesByAddress.get(primary.address()), new ArrayList<>());
        List<DataSample> taken = samples.stream()
                .filter(sample -> sample.process().isEmpty()
                        || primary.runId() == null
                        || sample.process().equals(primary.runId()))
                .toList();
        if (!taken.isEmpty()) {
            samples.subList(0, samples.indexOf(taken.getLast()) + 1).clear();
        }
        return taken;
    }

    /** Drops the samples of servers whose latest sample is older than the cutoff. */
    synchronized void forgetBefore(long cutoffMillis) {
        samplesByAddress
                .values()
                .removeIf(samples -> samples.isEmpty() || samples.getLast().at() < cutoffMillis);
    }
}
