package dev.lockstep.sync.internal.command;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import java.util.ArrayList;
import java.util.List;

/** Builds a command word by word. */
final class Line {
    private final List<byte[]> words = new ArrayList<>();

    Line(String name) {
        add(name);
    }

    Line add(String word) {
        words.add(ascii(word));
        return this;
    }

    Line add(long number) {
        return add(Long.toString(number));
    }

    Line add(Words from, int place) {
        words.add(from.bytes(place));
        return this;
    }

    Line rest(Words from, int place) {
        for (int i = place; i < from.count(); i++) {
            add(from, i);
        }
        return this;
    }

    Words words() {
        return Words.of(words.toArray(byte[][]::new));
    }
}
