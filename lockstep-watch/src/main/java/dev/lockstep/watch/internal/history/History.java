package dev.lockstep.watch.internal.history;

import dev.lockstep.topology.Shard;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Loss;
import dev.lockstep.watch.internal.model.WatchState.NodeState;
import dev.lockstep.watch.internal.model.WatchState.Totals;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The monitoring history of one deployment: its nodes' states over time, its events, its replication lag and its data statistics. Bounded
 * by age and by count. Thread-safe.
 */
public final class History {

    public static final int MAX_SPANS = 10_000;
    public static final int MAX_EVENTS = 1_000;
    private static final int SHOWN_EVENTS = 200;

    /** For how long a node was in one state. Times are milliseconds since 1970, as everywhere in this class. */
    public record Span(String shard, String address, String state, long from, long to) {

        public Span {
            Json.requireFields(shard, address, state);
        }

        Span endingAt(long endMillis) {
            return new Span(shard, address, state, from, endMillis);
        }
    }

    /** The highest replication lag in one time bucket of a chart. */
    public record Lag(long at, long millis) {}

    /** The persisted state. */
    public record Saved(List<Span> spans, List<Event> events, Map<Range, List<Lag>> lag, DataHistory.Saved data) {
        public static final Saved EMPTY = new Saved(List.of(), List.of(), Map.of(), DataHistory.Saved.EMPTY);

        public Saved {
            data = Objects.requireNonNullElse(data, DataHistory.Saved.EMPTY); // older releases wrote none
            spans = List.copyOf(spans);
            events = List.copyOf(events);
            lag = lag.entrySet().stream()
                    .filter(range -> range.getKey() != null) // a range of a newer release
                    .collect(Collectors.toUnmodifiableMap(Map.Entry::getKey, range -> List.copyOf(range.getValue())));
        }
    }

    /** The JSON behind the web page's chart for one time range, with one lane per node. */
    public record Timeline(
            int schemaVersion,
            Instant from,
            Instant to,
            List<Lane> nodes,
            List<Point> lag,
            long stepMillis,
            List<Event> events,
            List<Series.Columns> data) {

        public record Lane(String shard, String address, List<Part> spans) {}

        public record Part(Instant from, Instant to, String state) {}

        public record Point(Instant at, long millis) {}
    }

    public final DataHistory data;

    private final Deque<Span> closedSpans;
    private final Map<String, Span> openSpanByAddress = new HashMap<>();
    private final List<Event> events;
    private final Map<Range, Deque<Lag>> lag = new EnumMap<>(Range.class);
    private final List<Event> unreportedEvents = new ArrayList<>();
    private long failovers;
    private long fullCopies;
    private long dataLosses;
    private @Nullable Long lastOutageMillis;
    private long eventRevision;

    public History(Saved saved) {
        data = new DataHistory(saved.data);
        closedSpans = new ArrayDeque<>(saved.spans);
        events = new ArrayList<>(saved.events);
        for (Event event : events) {
            // An ANSWERS event (a node is reachable again) carries that node's downtime, which is not an outage of the
            // shard.
            if (event.outageMillis() != null && !event.kind().equals(Event.ANSWERS)) {
                recordOutage(event.outageMillis());
            }
        }
        for (Range range : Range.values()) {
            lag.put(range, new ArrayDeque<>(saved.lag.getOrDefault(range, List.of())));
        }
    }

    /** Records a node's current state. Returns the span that it was in until now, or the new span for a new node. */
    public synchronized Span recordState(String shard, String address, String state, long nowMillis) {
        // A span cannot have begun in the future. It seems so after the clock was set back.
        Span before = openSpanByAddress.computeIfPresent(
                address,
                (_, span) ->
                        span.from > nowMillis ? new Span(span.shard, address, span.state, nowMillis, nowMillis) : span);
        if (before != null && before.state.equals(state) && before.shard.equals(shard)) {
            return before;
        }
        Span begun = new Span(shard, address, state, nowMillis, nowMillis);
        openSpanByAddress.put(address, begun);
        if (before != null) {
            closedSpans.add(before.endingAt(nowMillis));
        }
        return before == null ? begun : before;
    }

    /** Whether the node's last closed span had this state, as when the state has lasted across a restart of the monitor. */
    public synchronized boolean wasPreviouslyIn(String address, String state) {
        return closedSpans.stream()
                .filter(span -> span.address.equals(address))
                .reduce((_, later) -> later)
                .filter(span -> span.state.equals(state))
                .isPresent();
    }

    /** Since when a node has been in its present state. */
    public synchronized long stateSinceMillis(String address, long nowMillis) {
        Span span = openSpanByAddress.get(address);
        return span == null ? nowMillis : span.from;
    }

    /** Closes the spans of nodes whose addresses are not in {@code members}, and drops spans and events beyond the age and count limits. */
    public synchronized void prune(Set<String> members, long nowMillis) {
        openSpanByAddress
                .values()
                .removeIf(span -> !members.contains(span.address) && closedSpans.add(span.endingAt(nowMillis)));
        long cutoffMillis = nowMillis - Range.WEEK.millis;
        while (!closedSpans.isEmpty() && (closedSpans.size() > MAX_SPANS || closedSpans.getFirst().to < cutoffMillis)) {
            closedSpans.removeFirst();
        }
        while (!events.isEmpty()
                && (events.size() > MAX_EVENTS || events.getFirst().at().toEpochMilli() < cutoffMillis)) {
            events.removeFirst();
        }
    }

    /** Matches the current shards to saved ones, and updates the shard names in old events. */
    public synchronized void matchShards(List<Shard> shards, long nowMillis) {
        Map<String, String> renamed = data.matchShards(shards, nowMillis);
        if (!renamed.isEmpty()) {
            events.replaceAll(event -> event.withShard(renamed.getOrDefault(event.shard(), event.shard())));
        }
    }

    /** Records a replication lag. Each chart range keeps the highest lag per step (time bucket). */
    public synchronized void recordLag(long millis, long nowMillis) {
        lag.forEach((range, steps) -> {
            long stepStartMillis = nowMillis - nowMillis % range.stepMillis();
            long worstMillis =
                    !steps.isEmpty() && steps.getLast().at == stepStartMillis ? steps.removeLast().millis : 0;
            steps.add(new Lag(stepStartMillis, Math.max(worstMillis, millis)));
            if (steps.size() > Range.STEPS) {
                steps.removeFirst();
            }
        });
    }

    public synchronized void add(Event event) {
        events.add(event);
        unreportedEvents.add(event);
        events.sort(Comparator.comparing(Event::at));
        failovers += event.former() != null ? 1 : 0;
        fullCopies += event.kind().equals(Event.FULL_COPY) ? 1 : 0;
        dataLosses += event.kind().equals(Loss.CODE) ? 1 : 0;
        eventRevision++;
    }

    public synchronized void replace(Event before, Event after) {
        unreportedEvents.replaceAll(event -> event.equals(before) ? after : event);
        events.replaceAll(event -> event.equals(before) ? after : event);
        eventRevision++;
    }

    /** Removes and returns the events that match the predicate and have not yet been passed on for alarms. */
    public synchronized List<Event> takeUnreported(Predicate<Event> ready) {
        List<Event> taken = unreportedEvents.stream().filter(ready).toList();
        unreportedEvents.removeAll(taken);
        return taken;
    }

    public synchronized void recordOutage(long millis) {
        lastOutageMillis = Math.max(0, millis);
    }

    public synchronized Totals totals() {
        // Polling a replica may miss a short full sync, so the primaries' own counters are used too.
        return new Totals(failovers, Math.max(fullCopies, data.fullCopies()), dataLosses, lastOutageMillis);
    }

    /** Grows with each new or corrected event. */
    public synchronized long eventRevision() {
        return eventRevision;
    }

    /** Newest first. */
    public synchronized List<Event> events(int limit, long sinceMillis) {
        return events.reversed().stream()
                .filter(event -> event.at().toEpochMilli() >= sinceMillis)
                .limit(limit)
                .toList();
    }

    public synchronized Saved saved(long nowMillis) {
        Map<Range, List<Lag>> steps = new EnumMap<>(Range.class);
        lag.forEach((range, each) -> steps.put(range, List.copyOf(each)));
        return new Saved(spans(nowMillis), events, steps, data.saved(nowMillis));
    }

    private List<Span> spans(long nowMillis) {
        List<Span> spans = new ArrayList<>(closedSpans);
        openSpanByAddress.values().forEach(span -> spans.add(span.endingAt(nowMillis)));
        return spans;
    }

    public synchronized Timeline timeline(Range range, long nowMillis) {
        long fromMillis = nowMillis - range.millis;
        Map<String, Timeline.Lane> lanes = new LinkedHashMap<>();
        for (Span span : spans(nowMillis)) {
            boolean isNegligible =
                    !span.state.equals(NodeState.FULL_COPY) && span.to < nowMillis && span.to - span.from < 100;
            if (span.to >= fromMillis && span.from <= nowMillis && !isNegligible) {
                Timeline.Lane known = lanes.get(span.address);
                List<Timeline.Part> parts = known == null ? new ArrayList<>() : known.spans;
                parts.add(new Timeline.Part(
                        Instant.ofEpochMilli(Math.max(fromMillis, span.from)),
                        Instant.ofEpochMilli(Math.min(nowMillis, span.to)),
                        span.state));
                // Use the latest shard name, since a cluster's shards may be named differently in each run.
                lanes.put(span.address, new Timeline.Lane(span.shard, span.address, parts));
            }
        }
        return new Timeline(
                1,
                Instant.ofEpochMilli(fromMillis),
                Instant.ofEpochMilli(nowMillis),
                lanes.values().stream()
                        .sorted(Comparator.comparing(Timeline.Lane::shard).thenComparing(Timeline.Lane::address))
                        .toList(),
                lag.getOrDefault(range, new ArrayDeque<>()).stream()
                        .filter(step -> step.at >= fromMillis && step.at <= nowMillis)
                        .map(step -> new Timeline.Point(Instant.ofEpochMilli(step.at), step.millis))
                        .toList(),
                range.stepMillis(),
                events(SHOWN_EVENTS, fromMillis),
                data.columns(range, nowMillis));
    }
}
