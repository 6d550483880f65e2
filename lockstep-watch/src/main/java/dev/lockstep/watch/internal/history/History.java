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

/** The past of one deployment: the states of its nodes, its events, its lag and its data. Bounded by time and by count. Thread-safe. */
public final class History {

    public static final int MOST_SPANS = 10_000;
    public static final int MOST_EVENTS = 1_000;
    private static final int SHOWN_EVENTS = 200;

    /** For how long a node was in one state. Times are milliseconds since 1970, as everywhere in this class. */
    public record Span(String shard, String address, String state, long from, long to) {

        public Span {
            Json.required(shard, address, state);
        }

        Span until(long end) {
            return new Span(shard, address, state, from, end);
        }
    }

    /** The worst lag in one step of a range. */
    public record Lag(long at, long millis) {}

    /** What outlasts a restart. */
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

    /** The JSON of one range. */
    public record Picture(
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

    private final Deque<Span> ended;
    private final Map<String, Span> open = new HashMap<>();
    private final List<Event> events;
    private final Map<Range, Deque<Lag>> lag = new EnumMap<>(Range.class);
    private final List<Event> untold = new ArrayList<>();
    private long failovers;
    private long fullCopies;
    private long dataLosses;
    private @Nullable Long lastOutageMillis;
    private long eventChanges;

    public History(Saved saved) {
        data = new DataHistory(saved.data);
        ended = new ArrayDeque<>(saved.spans);
        events = new ArrayList<>(saved.events);
        for (Event event : events) {
            if (event.outageMillis() != null && !event.kind().equals(Event.ANSWERS)) {
                outage(event.outageMillis());
            }
        }
        for (Range range : Range.values()) {
            lag.put(range, new ArrayDeque<>(saved.lag.getOrDefault(range, List.of())));
        }
    }

    /** Notes a node's present state, and returns the span that it was in until now. For a new node that is the one which begins. */
    public synchronized Span state(String shard, String address, String state, long now) {
        // A span cannot have begun in the future. It seems so after the clock was set back.
        Span before = open.computeIfPresent(
                address, (same, span) -> span.from > now ? new Span(span.shard, address, span.state, now, now) : span);
        if (before != null && before.state.equals(state) && before.shard.equals(shard)) {
            return before;
        }
        Span begun = new Span(shard, address, state, now, now);
        open.put(address, begun);
        if (before != null) {
            ended.add(before.until(now));
        }
        return before == null ? begun : before;
    }

    /** Whether a node was in this state before its present span too, as it is if watch has restarted. */
    public synchronized boolean wasBefore(String address, String state) {
        return ended.stream()
                .filter(span -> span.address.equals(address))
                .reduce((earlier, later) -> later)
                .filter(span -> span.state.equals(state))
                .isPresent();
    }

    /** Since when a node has been in its present state. */
    public synchronized long since(String address, long now) {
        Span span = open.get(address);
        return span == null ? now : span.from;
    }

    /** Ends the spans of the nodes that are members no more, and forgets what is too old. */
    public synchronized void keep(Set<String> members, long now) {
        open.values().removeIf(span -> !members.contains(span.address) && ended.add(span.until(now)));
        long oldest = now - Range.WEEK.millis;
        while (!ended.isEmpty() && (ended.size() > MOST_SPANS || ended.getFirst().to < oldest)) {
            ended.removeFirst();
        }
        while (!events.isEmpty()
                && (events.size() > MOST_EVENTS || events.get(0).at().toEpochMilli() < oldest)) {
            events.remove(0);
        }
    }

    /** Takes the present shards, and moves the past of each to the name that it has now. */
    public synchronized void meet(List<Shard> shards, long now) {
        Map<String, String> renamed = data.meet(shards, now);
        if (!renamed.isEmpty()) {
            events.replaceAll(event -> event.inShard(renamed.getOrDefault(event.shard(), event.shard())));
        }
    }

    public synchronized void lag(long millis, long now) {
        lag.forEach((range, steps) -> {
            long at = now - now % range.step();
            long worst = !steps.isEmpty() && steps.getLast().at == at ? steps.removeLast().millis : 0;
            steps.add(new Lag(at, Math.max(worst, millis)));
            if (steps.size() > Range.STEPS) {
                steps.removeFirst();
            }
        });
    }

    public synchronized void add(Event event) {
        events.add(event);
        untold.add(event);
        events.sort(Comparator.comparing(Event::at));
        failovers += event.former() != null ? 1 : 0;
        fullCopies += event.kind().equals(Event.FULL_COPY) ? 1 : 0;
        dataLosses += event.kind().equals(Loss.CODE) ? 1 : 0;
        eventChanges++;
    }

    public synchronized void replace(Event before, Event after) {
        untold.replaceAll(event -> event.equals(before) ? after : event);
        events.replaceAll(event -> event.equals(before) ? after : event);
        eventChanges++;
    }

    /** The new events that are ready. Each is returned once. */
    public synchronized List<Event> takeUntold(Predicate<Event> ready) {
        List<Event> taken = untold.stream().filter(ready).toList();
        untold.removeAll(taken);
        return taken;
    }

    public synchronized void outage(long millis) {
        lastOutageMillis = Math.max(0, millis);
    }

    public synchronized Totals totals() {
        // A short full copy falls between two polls of its replica, but its primary counts it.
        return new Totals(failovers, Math.max(fullCopies, data.fullCopies()), dataLosses, lastOutageMillis);
    }

    /** Grows with each new or corrected event. */
    public synchronized long eventChanges() {
        return eventChanges;
    }

    /** Newest first. */
    public synchronized List<Event> events(int most, long since) {
        List<Event> newest = new ArrayList<>();
        for (int i = events.size() - 1; i >= 0 && newest.size() < most; i--) {
            if (events.get(i).at().toEpochMilli() >= since) {
                newest.add(events.get(i));
            }
        }
        return newest;
    }

    public synchronized Saved saved(long now) {
        Map<Range, List<Lag>> steps = new EnumMap<>(Range.class);
        lag.forEach((range, each) -> steps.put(range, List.copyOf(each)));
        return new Saved(spans(now), events, steps, data.saved(now));
    }

    private List<Span> spans(long now) {
        List<Span> spans = new ArrayList<>(ended);
        open.values().forEach(span -> spans.add(span.until(now)));
        return spans;
    }

    public synchronized Picture picture(Range range, long now) {
        long from = now - range.millis;
        Map<String, Picture.Lane> lanes = new LinkedHashMap<>();
        for (Span span : spans(now)) {
            boolean isBlip = !span.state.equals(NodeState.FULL_COPY) && span.to < now && span.to - span.from < 100;
            if (span.to >= from && span.from <= now && !isBlip) {
                Picture.Lane known = lanes.get(span.address);
                List<Picture.Part> parts = known == null ? new ArrayList<>() : known.spans;
                parts.add(new Picture.Part(
                        Instant.ofEpochMilli(Math.max(from, span.from)),
                        Instant.ofEpochMilli(Math.min(now, span.to)),
                        span.state));
                // The latest name counts: a cluster's shard is named after the node that led it when this process
                // started.
                lanes.put(span.address, new Picture.Lane(span.shard, span.address, parts));
            }
        }
        return new Picture(
                1,
                Instant.ofEpochMilli(from),
                Instant.ofEpochMilli(now),
                lanes.values().stream()
                        .sorted(Comparator.comparing(Picture.Lane::shard).thenComparing(Picture.Lane::address))
                        .toList(),
                lag.getOrDefault(range, new ArrayDeque<>()).stream()
                        .filter(step -> step.at >= from && step.at <= now)
                        .map(step -> new Picture.Point(Instant.ofEpochMilli(step.at), step.millis))
                        .toList(),
                range.step(),
                events(SHOWN_EVENTS, from),
                data.columns(range, now));
    }
}
