package dev.lockstep.client.simulation;

import dev.lockstep.client.internal.runtime.Scheduler;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** The clock, the dice and the story of one simulation. Time passes only from one scheduled step to the next. */
final class World implements Scheduler {

    static final long MICROS = 1_000;
    static final long MILLIS = 1_000_000;

    private record Step(long at, long number, Runnable action) implements Comparable<Step> {
        @Override
        public int compareTo(Step other) {
            return at != other.at ? Long.compare(at, other.at) : Long.compare(number, other.number);
        }
    }

    private final PriorityQueue<Step> steps = new PriorityQueue<>();
    private final SplittableRandom random;
    private final List<String> story;
    private final List<String> focus;

    /** Stands for the thread of the caller that is making a call; null for the client's own threads. */
    Thread caller;

    private long now;
    private long scheduled;
    private String broken;

    /** @param story gets the history in words; null to save that work */
    World(long seed, List<String> story) {
        this(seed, story, List.of());
    }

    /** @param focus see {@link Draw#focus} */
    World(long seed, List<String> story, List<String> focus) {
        this.focus = focus;
        this.random = new SplittableRandom(seed);
        this.story = story;
    }

    @Override
    public long nowNanos() {
        return now;
    }

    @Override
    public Thread currentThread() {
        return caller == null ? Thread.currentThread() : caller;
    }

    @Override
    public void schedule(long nanos, Runnable action) {
        steps.add(new Step(now + Math.max(0, nanos), scheduled++, action));
    }

    @Override
    public void execute(Runnable action) {
        schedule(upTo(100 * MICROS), action);
    }

    /** The world goes on while a caller blocks. */
    @Override
    public void await(CompletableFuture<?> future, long nanos) {
        long end = now + nanos;
        schedule(nanos, () -> {});
        runUntil(() -> future.isDone() || now >= end);
        if (broken != null) {
            throw new CancellationException(broken);
        }
    }

    /** Also stops when a promise is broken, or when nothing is left to do. */
    void runUntil(BooleanSupplier done) {
        while (broken == null && !steps.isEmpty() && !done.getAsBoolean()) {
            Step step = steps.poll();
            now = step.at;
            try {
                step.action.run();
            } catch (RuntimeException e) {
                breaks("A step has thrown " + e + " at " + Arrays.toString(Arrays.copyOf(e.getStackTrace(), 4)));
            }
        }
    }

    void breaks(String promise) {
        if (broken == null) {
            say(() -> "BROKEN: " + promise);
            broken = promise;
        }
    }

    /** The first broken promise; null if there is none. */
    String broken() {
        return broken;
    }

    boolean tellsStory() {
        return story != null;
    }

    void say(Supplier<String> what) {
        if (story != null && broken == null) {
            story.add(String.format(Locale.ROOT, "%9.3f ms  %s", now / 1e6, what.get()));
        }
    }

    long upTo(long nanos) {
        return random.nextLong(nanos + 1);
    }

    int below(int count) {
        return random.nextInt(count);
    }

    boolean oneIn(int count) {
        return below(count) == 0;
    }

    /** A choice that only a {@link Draw#focus} makes. It takes no dice, so a new one changes no other history. */
    boolean focuses(String name) {
        return focus.contains(name);
    }

    /** A choice that a {@link Draw#focus} can name. */
    boolean oneIn(int count, String name) {
        boolean drawn = oneIn(count);
        return focus.isEmpty() ? drawn : focus.contains(name) || (drawn && !focus.contains("no-" + name));
    }

    /** Draws among the choices that a {@link Draw#focus} names as prefix and value, or among all if it names none. */
    <T> T oneOf(List<T> choices, String prefix) {
        List<T> named = choices.stream()
                .filter(each -> focus.contains(prefix + each.toString().toLowerCase(Locale.ROOT)))
                .toList();
        return oneOf(named.isEmpty() ? choices : named);
    }

    <T> T oneOf(List<T> choices) {
        return choices.get(below(choices.size()));
    }
}
