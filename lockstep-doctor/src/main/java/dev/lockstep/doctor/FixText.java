package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.internal.ShellText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collector;
import java.util.stream.Stream;

/**
 * Builds the text that tells the user how to fix a problem. It consists of a summary, further sentences, shell commands that are safe to
 * paste, and opt-in commands, which are commented out.
 */
final class FixText {

    private final List<Message> lines = new ArrayList<>();

    /** The instructions that make each server's changes survive a restart. They are printed after all other lines. */
    private final Map<Location, PersistSteps.PersistStep> persistSteps = new LinkedHashMap<>();

    static FixText of(Message sentence) {
        return new FixText().add(sentence);
    }

    static FixText ofCommands(String commands) {
        return new FixText().addCommands(commands);
    }

    /** Concatenates the fixes of a stream. */
    static Collector<FixText, ?, FixText> joining() {
        return Collector.of(FixText::new, FixText::add, FixText::add);
    }

    /** A part of a fix that consists only of opt-in commands. */
    static FixText ofOptIn(Message caveat, FixText commands) {
        return new FixText().addOptIn(caveat, commands);
    }

    FixText add(Message sentence) {
        lines.add(sentence);
        return this;
    }

    /** Adds lines of commands that lose no data and change no limit, even if a server dies between them. */
    FixText addCommands(String commands) {
        commands.lines().map(Message::verbatim).forEach(lines::add);
        return this;
    }

    FixText add(FixText other) {
        lines.addAll(other.lines);
        other.persistSteps.values().forEach(this::persist);
        return this;
    }

    /**
     * Adds commands that risk data or change a limit, after a caveat. They are commented out, so that pasting a whole report does not run
     * them.
     */
    FixText addOptIn(Message caveat, String commands) {
        return addOptIn(caveat, ofCommands(commands));
    }

    /** Appends another fix, with its commands commented out. */
    FixText addOptIn(Message caveat, FixText commands) {
        commands.persistSteps.values().forEach(this::persist);
        if (!commands.isEmpty()) {
            lines.add(Message.of("doctor.fix.caveat", caveat));
            for (Message line : commands.lines) {
                String text = line.toString();
                lines.add(ShellText.isCommand(text) ? Message.verbatim(ShellText.decision(text)) : line);
            }
        }
        return this;
    }

    /** Adds the step that persists a server's changes. Two steps for one server are combined. */
    FixText persist(PersistSteps.PersistStep step) {
        persistSteps.merge(step.server().where(), step, PersistSteps.PersistStep::and);
        return this;
    }

    boolean isEmpty() {
        return lines.isEmpty();
    }

    Message toMessage() {
        return Stream.concat(lines.stream(), PersistSteps.lines(persistSteps.values()).stream())
                .collect(Message.joining(Separator.LINE));
    }
}
