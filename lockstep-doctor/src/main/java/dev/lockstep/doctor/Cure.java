package dev.lockstep.doctor;

import dev.lockstep.topology.ShellText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collector;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The text of a cure, line by line: sentences, lines for a shell, and choices that a shell does not run. */
final class Cure {

    private final List<String> lines = new ArrayList<>();

    /** Printed after all other lines, one for each server. */
    private final Map<Place, Keeping.PersistStep> persistSteps = new LinkedHashMap<>();

    static Cure of(String text) {
        return new Cure().then(text);
    }

    /** Concatenates the cures of a stream. */
    static Collector<Cure, ?, Cure> joining() {
        return Collector.of(Cure::new, Cure::then, Cure::then);
    }

    /** A server's words as a part of a sentence. A line break in them could begin a line that looks like a command. */
    static String words(String reply) {
        return reply.replaceAll("\\p{Cc}+", " ");
    }

    /** The text of a cure that is one {@link #choice} and nothing else. */
    static String ofChoice(String cost, String commands) {
        return new Cure().choice(cost, commands).toString();
    }

    static Cure ofChoice(String cost, Cure commands) {
        return new Cure().choice(cost, commands);
    }

    /** Adds a sentence, or lines for a shell that lose no data and change no limit, wherever a server dies among them. */
    Cure then(String text) {
        if (!text.isEmpty()) {
            lines.add(text);
        }
        return this;
    }

    /** Appends another cure. */
    Cure then(Cure other) {
        lines.addAll(other.lines);
        other.persistSteps.values().forEach(this::persist);
        return this;
    }

    /** Adds lines that risk data or change a limit, if there are any: pasting a whole report must not make that decision. */
    Cure choice(String cost, String commands) {
        if (!commands.isEmpty()) {
            lines.add(cost + ":");
            commands.lines().forEach(line -> lines.add(ShellText.isCommand(line) ? ShellText.decision(line) : line));
        }
        return this;
    }

    /** Appends another cure, whose commands become choices. */
    Cure choice(String cost, Cure commands) {
        commands.persistSteps.values().forEach(this::persist);
        return choice(cost, String.join("\n", commands.lines));
    }

    /** Adds the step that persists a server's changes. Of two steps for one server, the one that waits for the AOF wins. */
    Cure persist(Keeping.PersistStep step) {
        persistSteps.merge(step.server(), step, (first, second) -> second.waitsForAof() ? second : first);
        return this;
    }

    boolean isEmpty() {
        return lines.isEmpty();
    }

    @Override
    public String toString() {
        return Stream.concat(lines.stream(), persistSteps.values().stream().map(Keeping.PersistStep::text))
                .collect(Collectors.joining("\n"));
    }
}
