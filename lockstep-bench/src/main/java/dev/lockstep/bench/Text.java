package dev.lockstep.bench;

import java.util.Locale;

/** Formats the figures of benchmarks in the same way in every locale. */
final class Text {

    private Text() {}

    @SuppressWarnings("AnnotateFormatMethod")
    static String format(String pattern, Object... values) {
        return String.format(Locale.ROOT, pattern, values);
    }
}
