package dev.lockstep.cli.shared;

import org.jspecify.annotations.Nullable;

/** When text is coloured. */
enum Color {
    AUTO,
    ALWAYS,
    NEVER;

    boolean isEnabled(boolean terminal) {
        return isEnabled(terminal, System.getenv("NO_COLOR"));
    }

    /** @param noColor the environment variable NO_COLOR; a value that is not empty turns automatic colour off (no-color.org) */
    boolean isEnabled(boolean terminal, @Nullable String noColor) {
        return switch (this) {
            case ALWAYS -> true;
            case NEVER -> false;
            case AUTO -> terminal && (noColor == null || noColor.isEmpty());
        };
    }
}
