package dev.lockstep.topology;

import java.util.regex.Pattern;

/**
 * The forms of printed lines that people may paste into bash, zsh or dash: commands run, decisions and sentences do not.
 *
 * <p>No form relies on comments, since an interactive zsh has none. It takes {@code #} for a program that it does not find, and goes
 * on after the next {@code ;} or {@code |}.
 */
public final class ShellText {

    private static final String DECISION = "# ";
    private static final String ESCAPED = DECISION + "eval ";

    private static final Pattern COMMAND = Pattern.compile("(redis-cli |REDISCLI_AUTH=|lockstep |for i in ).*");
    /** Also a second blank, which a shell would drop, and the = by which zsh names a program. */
    private static final Pattern SPECIAL = Pattern.compile("[\\p{ASCII}&&[^\\w@%+=:,./ -]]|(?<= )[ =]");
    /** The worst that these can do is to list file names. */
    private static final Pattern PLAIN = Pattern.compile("[\\p{L}\\p{N}_@%+=:,./ #*?-]*");

    private static final Pattern ACTIVE_IN_DOUBLE_QUOTES = Pattern.compile("[\"$`\\\\!]");

    private ShellText() {}

    /** Whether a shell is meant to run this line. */
    public static boolean isCommand(String line) {
        return COMMAND.matcher(line).matches();
    }

    /** Whether this line has the form of {@link #decision}. */
    public static boolean isDecision(String line) {
        return line.startsWith(DECISION) && line.equals(decision(commandOf(line)));
    }

    /** A command in a form that runs only once its first two characters are removed. */
    public static String decision(String command) {
        // Unlike quotes, backslashes also hold behind a sentence that has left a quote open.
        String escaped = SPECIAL.matcher(command).replaceAll("\\\\$0");
        return (escaped.equals(command) ? DECISION : ESCAPED) + escaped;
    }

    /** The command that a {@link #decision} holds. */
    public static String commandOf(String decision) {
        return decision.startsWith(ESCAPED)
                ? decision.substring(ESCAPED.length()).replaceAll("\\\\(.)", "$1")
                : decision.substring(DECISION.length());
    }

    /** Any text on one line, and in quotes if a shell would act on a part of it. Its first word must not be a program's name. */
    public static String inert(String text) {
        String line = text.replaceAll("\\p{Cc}+", " ");
        if (PLAIN.matcher(line).matches()) {
            return line;
        }
        return ACTIVE_IN_DOUBLE_QUOTES.matcher(line).find() ? RedisCli.quoted(line) : '"' + line + '"';
    }

    /** Any text as an argument of {@code :}, the command that does nothing. */
    public static String remark(String text) {
        return ": " + inert(text);
    }

    /** A command or a decision as it is, and any other line as a {@link #remark}. */
    public static String pastable(String line) {
        return isCommand(line) || isDecision(line) ? line : remark(line);
    }
}
