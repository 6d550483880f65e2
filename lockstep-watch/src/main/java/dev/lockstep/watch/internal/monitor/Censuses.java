package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.DataListener;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.watch.internal.history.Census;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;

/** Hands the primaries' answers about their data from the thread of the topology to that of {@code Watch}. Thread-safe. */
public final class Censuses implements DataListener {

    private static final int MOST_WAITING = 8;

    private final Clock clock;
    private final Supplier<Duration> interval;
    private final Map<NodeAddress, List<Census>> waiting = new HashMap<>();

    public Censuses(Clock clock, Supplier<Duration> interval) {
        this.clock = clock;
        this.interval = interval;
    }

    @Override
    public Duration interval() {
        return interval.get();
    }

    /** Answers wait while the topology doubts that a server is the primary. The first one stays: it shows with what the server began. */
    @Override
    public void answered(NodeAddress primary, String info) {
        Census census = Census.of(primary.toString(), info, clock.millis());
        if (census != null) {
            synchronized (this) {
                List<Census> own = waiting.computeIfAbsent(primary, first -> new ArrayList<>());
                own.add(census);
                if (own.size() > MOST_WAITING) {
                    own.remove(own.get(0).isSameProcess(own.get(1)) ? 1 : 0);
                }
            }
        }
    }

    /** The answers of this very process, oldest first. Behind a proxy, some may have come from another one. */
    synchronized List<Census> take(Node primary) {
        List<Census> own = Objects.requireNonNullElse(waiting.get(primary.address()), new ArrayList<>());
        List<Census> taken = own.stream()
                .filter(census -> census.process().isEmpty()
                        || primary.runId() == null
                        || census.process().equals(primary.runId()))
                .toList();
        if (!taken.isEmpty()) {
            own.subList(0, own.indexOf(taken.get(taken.size() - 1)) + 1).clear();
        }
        return taken;
    }

    /** Drops the answers of servers that have not answered as a primary since this moment. */
    synchronized void forgetBefore(long moment) {
        waiting.values()
                .removeIf(own -> own.isEmpty() || own.get(own.size() - 1).at() < moment);
    }
}
