package dev.lockstep.doctor;

import dev.lockstep.topology.ShellText;
import java.util.ArrayList;
import java.util.List;

/** The text of a cure, line by line: sentences, lines for a shell, and choices that a shell does not run. */
final class Cure {

    private final List<String> lines = new ArrayList<>();

    /** A server's words as a part of a sentence. A line break in them could begin a line that looks like a command. */
    static String words(String reply) {
        return reply.replaceAll("\\p{Cc}+", " ");
    }

    /** The text of a cure that is one {@link #choice} and nothing else. */
    static String ofChoice(String cost, String commands) {
        return new Cure().choice(cost, commands).toString();
    }

    /** Adds a sentence, or lines for a shell that lose no data and change no limit, wherever a server dies among them. */
    Cure then(String text) {
        if (!text.isEmpty()) {
            lines.add(text);
        }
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

    @Override
    public String toString() {
        return String.join("\n", lines);
    }
}
