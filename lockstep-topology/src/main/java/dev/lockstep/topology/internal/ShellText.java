package dev.lockstep.topology.internal;

import java.util.regex.Pattern;

/**
 * Formats printed advice so that it is safe to paste into bash, zsh or dash. There are three kinds of line:
 *
 * <ul>
 *   <li>A <em>command</em> runs when pasted.
 *   <li>A <em>decision</em> is a commented-out command, which the operator must choose to enable.
 *   <li>A <em>remark</em> is prose, passed to the no-op command {@code :}.
 * </ul>
 *
 * <p>A leading {@code #} alone is not safe: interactive zsh treats it as an unknown program, and continues after the next {@code ;} or
 * {@code |}. So special characters are escaped as well.
 */
public final class ShellText {

    /** A line that begins with this is a syntax error in any shell, so it needs no quotes. */
    public static final String GUTTER = "| ";

    private static final String DECISION_PREFIX = "# ";
    private static final String ESCAPED_DECISION_PREFIX = DECISION_PREFIX + "eval ";

    private static final Pattern COMMAND = Pattern.compile("(redis-cli |REDISCLI_AUTH=|lockstep |for i in ).*");
    /** Shell metacharacters, a repeated space (which a shell would drop), and a word's leading = (which zsh expands). */
    private static final Pattern NEEDS_ESCAPE = Pattern.compile("[\\p{ASCII}&&[^\\w@%+=:,./ -]]|(?<= )[ =]");
    /** Text that needs no quotes: at worst, a glob in it expands to file names. */
    private static final Pattern SAFE_UNQUOTED = Pattern.compile("[\\p{L}\\p{N}_@%+=:,./ #*?’-]*");

    private static final Pattern ACTIVE_IN_DOUBLE_QUOTES = Pattern.compile("[\"$`\\\\!]");

    private ShellText() {}

    /** Whether a shell is meant to run this line. */
    public static boolean isCommand(String line) {
        return COMMAND.matcher(line).matches();
    }

    /** Whether this line has the form of {@link #decision}. */
    public static boolean isDecision(String line) {
        return line.startsWith(DECISION_PREFIX) && line.equals(decision(commandOf(line)));
    }

    /** Comments a command out, so that it runs only once the first two characters are removed. */
    public static String decision(String command) {
        // Unlike quotes, backslashes still work if previously pasted prose has left a quote open.
        String escaped = NEEDS_ESCAPE.matcher(command).replaceAll("\\\\$0");
        return (escaped.equals(command) ? DECISION_PREFIX : ESCAPED_DECISION_PREFIX) + escaped;
    }

    /** The command that a {@link #decision} holds. */
    public static String commandOf(String decision) {
        return decision.startsWith(ESCAPED_DECISION_PREFIX)
                ? decision.substring(ESCAPED_DECISION_PREFIX.length()).replaceAll("\\\\(.)", "$1")
                : decision.substring(DECISION_PREFIX.length());
    }

    /** Removes control characters. In a server's text, a line break or a key such as Ctrl-U could start a command. */
    public static String oneLine(String text) {
        return text.replaceAll("\\p{Cc}+", " ");
    }

    /** Any text on one line after a {@link #GUTTER}. */
    public static String behindGutter(String text) {
        return GUTTER + oneLine(text);
    }

    /**
     * Any text on one line, and in quotes if a shell would act on a part of it other than a glob. Its first word must not be a program's
     * name.
     */
    public static String quoteUnsafe(String text) {
        String line = oneLine(text);
        return SAFE_UNQUOTED.matcher(line).matches() ? line : quoted(line);
    }

    /** As {@link #quoteUnsafe}, for text among commands. If a glob matches no file, zsh skips the rest of the paste. */
    public static String quoteUnsafeAndGlobs(String text) {
        return text.contains("*") || text.contains("?") ? quoted(oneLine(text)) : quoteUnsafe(text);
    }

    private static String quoted(String line) {
        return ACTIVE_IN_DOUBLE_QUOTES.matcher(line).find() ? RedisCli.quoted(line) : '"' + line + '"';
    }

    /** Any text as an argument of {@code :}, the command that does nothing. */
    public static String remark(String text) {
        return ": " + quoteUnsafeAndGlobs(text);
    }
}
