package dev.lockstep.doctor;

import java.util.ArrayList;
import java.util.List;

/** The text of a cure, line by line: sentences, lines for a shell, and choices that a shell does not run. */
final class Cure {

    private final List<String> lines = new ArrayList<>();

    /** Adds a sentence, or lines for a shell that lose no data. */
    Cure then(String text) {
        if (!text.isEmpty()) {
            lines.add(text);
        }
        return this;
    }

    /** Adds lines that lose or risk data, as comments: pasting a whole report must not make that decision. */
    Cure choice(String cost, String commands) {
        lines.add(cost + ":");
        commands.lines()
                .forEach(line -> lines.add(line.contains("redis-cli ") && !line.startsWith("#") ? "# " + line : line));
        return this;
    }

    @Override
    public String toString() {
        return String.join("\n", lines);
    }
}
