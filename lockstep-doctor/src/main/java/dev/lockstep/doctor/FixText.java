package dev.lockstep.doctor;

import dev.lockstep.topology.ShellText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collector;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Builds the text that tells the user how to fix a problem. It consists of sentences, shell commands that are safe to paste, and opt-in
 * commands, which are commented out.
 */
final class FixText {

    private final List<String> lines = new ArrayList<>();

    /** The instructions that make each server's changes survive a restart. They are printed after all other lines. */
    private final Map<Location, PersistSteps.PersistStep> persistSteps = new LinkedHashMap<>();

    static FixText of(String text) {
        return new FixText().add(text);
    }

    /** Concatenates the fixes of a stream. */
    static Collector<FixText, ?, FixText> joining() {
        return Collector.of(FixText::new, FixText::add, FixText::add);
    }

    /** Removes control characters from a server's text. A line break in it could start a line that looks like a command. */
    static String sanitize(String reply) {
        return reply.replaceAll("\\p{Cc}+", " ");
    }

    /** A fix that consists only of opt-in commands. */
    static String ofOptIn(String caveat, String commands) {
        return new FixText().addOptIn(caveat, commands).toString();
    }

    static FixText ofOptIn(String caveat, FixText commands) {
        return new FixText().addOptIn(caveat, commands);
    }

    /** Adds a sentence, or commands that lose no data and change no limit, even if a server dies between them. */
    FixText add(String text) {
        if (!text.isEmpty()) {
            lines.add(text);
        }
        return this;
    }

    /** Appends another fix. */
    FixText add(FixText other) {
        lines.addAll(other.lines);
        other.persistSteps.values().forEach(this::persist);
        return this;
    }

    /**
     * Adds commands that risk data or change a limit, after a caveat. They are commented out, so that pasting a whole report does not run
     * them.
     */
    FixText addOptIn(String caveat, String commands) {
        if (!commands.isEmpty()) {
            lines.add(caveat + ":");
            commands.lines().forEach(line -> lines.add(ShellText.isCommand(line) ? ShellText.decision(line) : line));
        }
        return this;
    }

    /** Appends another fix, with its commands commented out. */
    FixText addOptIn(String caveat, FixText commands) {
        commands.persistSteps.values().forEach(this::persist);
        return addOptIn(caveat, String.join("\n", commands.lines));
    }

    /** Adds the step that persists a server's changes. Of two steps for one server, the one that waits for the AOF wins. */
    FixText persist(PersistSteps.PersistStep step) {
        persistSteps.merge(step.server(), step, (first, second) -> second.waitsForAof() ? second : first);
        return this;
    }

    boolean isEmpty() {
        return lines.isEmpty();
    }

    @Override
    public String toString() {
        return Stream.concat(lines.stream(), persistSteps.values().stream().map(PersistSteps.PersistStep::text))
                .collect(Collectors.joining("\n"));
    }
}
