package com.example.outage;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/** What happened to the requests of one shop's customers. */
final class Diary {

    /**
     * A request that has ended.
     *
     * @param began in milliseconds of the clock
     */
    record Call(long number, int customer, long began, long millis, Outcome outcome) {}

    /** What came of all requests, how many of each, and how long the slowest took. */
    record Sums(Map<Outcome, Long> outcomes, long longest) {

        long of(Outcome outcome) {
            return outcomes.getOrDefault(outcome, 0L);
        }
    }

    private static final int KEPT = 5_000;

    private final LongSupplier millis;
    private final Deque<Call> calls = new ArrayDeque<>();
    private final Map<Integer, Long> waiting = new TreeMap<>();
    private final Map<Outcome, Long> outcomes = new EnumMap<>(Outcome.class);
    private long number;
    private long longest;

    /** @param millis the clock, from any beginning */
    Diary(LongSupplier millis) {
        this.millis = millis;
    }

    synchronized void begin(int customer) {
        waiting.put(customer, millis.getAsLong());
    }

    synchronized void end(int customer, Outcome outcome) {
        Long began = waiting.remove(customer);
        if (began == null) {
            return; // it began before all was forgotten
        }
        long took = millis.getAsLong() - began;
        calls.addLast(new Call(++number, customer, began, took, outcome));
        if (calls.size() > KEPT) {
            calls.removeFirst();
        }
        outcomes.merge(outcome, 1L, Long::sum);
        longest = Math.max(longest, took);
    }

    /** Forgets all that was, such as the first requests, which are slow anywhere. */
    synchronized void beginAgain() {
        calls.clear();
        waiting.clear();
        beginSums();
    }

    /** Sums up only what ends from now on. */
    synchronized void beginSums() {
        outcomes.clear();
        longest = 0;
    }

    /** The calls that ended after one of them, newest first. The first call has the number 1. */
    synchronized List<Call> after(long last) {
        return calls.reversed().stream().takeWhile(call -> call.number() > last).toList();
    }

    /** The requests that wait for an answer, and since when. */
    synchronized Map<Integer, Long> waiting() {
        return new TreeMap<>(waiting);
    }

    synchronized Sums sums() {
        long now = millis.getAsLong();
        long still =
                waiting.values().stream().mapToLong(began -> now - began).max().orElse(0);
        return new Sums(new EnumMap<>(outcomes), Math.max(longest, still));
    }
}
