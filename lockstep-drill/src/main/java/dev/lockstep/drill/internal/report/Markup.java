package dev.lockstep.drill.internal.report;

import java.util.Locale;

/** A builder of SVG and HTML text that escapes its string arguments. */
public final class Markup {
    private final StringBuilder text = new StringBuilder();

    /** Appends markup; {@code %s} arguments are escaped, {@code %.1f} are numbers. */
    public Markup add(String markup, Object... arguments) {
        Object[] safe = new Object[arguments.length];
        for (int i = 0; i < arguments.length; i++) {
            safe[i] = arguments[i] instanceof String string ? escape(string) : arguments[i];
        }
        text.append(String.format(Locale.ROOT, markup, safe)).append('\n');
        return this;
    }

    static String escape(String text) {
        return text.replace("&", "&amp;")
                .replace("<", "&lt;")
                .replace(">", "&gt;")
                .replace("\"", "&quot;");
    }

    @Override
    public String toString() {
        return text.toString();
    }
}
