package dev.lockstep.readthrough.internal.follow.log;

import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Collects the problems of the set-up, with the SQL and the settings that fix them, to report all at once. A problem prevents the start,
 * unless it came by {@link #addTolerated}. A warning is no problem. Confined to one thread.
 */
public final class SetUpProblems {

    private final Set<String> messages = new LinkedHashSet<>();
    private final Set<String> fixStatements = new LinkedHashSet<>();
    private final Set<String> publishStatements = new LinkedHashSet<>();
    private final Map<String, Set<String>> settingsByHeading = new LinkedHashMap<>();

    private final Set<String> warnings = new LinkedHashSet<>();
    private boolean preventsStart;

    /** @param sql the statements that fix the problem, in order */
    public void add(String message, String... sql) {
        preventsStart = true;
        messages.add(message.replaceFirst("\\.$", ""));
        addSql(sql);
    }

    public void add(Rule rule, String clause, String... sql) {
        add(rule.subject() + " " + clause, sql);
    }

    /** Adds statements to a problem that has its message already. */
    public void addSql(String... sql) {
        fixStatements.addAll(List.of(sql));
    }

    /** Adds lines for a file or a parameter group. The heading says which, and ends with a colon. */
    public void addSettings(String heading, String... lines) {
        settingsByHeading.computeIfAbsent(heading, any -> new LinkedHashSet<>()).addAll(List.of(lines));
    }

    /** The statement that publishes it is printed last: until the others give the table a replica identity, it would refuse updates. */
    public void addUnpublishedTable(Rule rule, String table) {
        add(rule, "needs its table to be added to the PostgreSQL publication 'lockstep'");
        publishStatements.add("alter publication lockstep add table " + table);
    }

    /** Notes a set-up that works, but costs hits. */
    public void warn(Rule rule, String clause) {
        warnings.add(rule.subject() + " " + clause);
    }

    public Set<String> warnings() {
        return warnings;
    }

    public void addAll(SetUpProblems other) {
        preventsStart |= other.preventsStart;
        addTolerated(other);
    }

    /** Adds problems with which an application still starts. */
    void addTolerated(SetUpProblems other) {
        warnings.addAll(other.warnings);
        messages.addAll(other.messages);
        fixStatements.addAll(other.fixStatements);
        publishStatements.addAll(other.publishStatements);
        other.settingsByHeading.forEach((heading, lines) -> addSettings(heading, lines.toArray(String[]::new)));
    }

    public void removeMessagesStartingWith(String prefix) {
        messages.removeIf(message -> message.startsWith(prefix));
    }

    boolean isEmpty() {
        return messages.isEmpty();
    }

    public boolean preventsStart() {
        return preventsStart;
    }

    public boolean hasSql(String statement) {
        return fixStatements.contains(statement);
    }

    public boolean publishesTables() {
        return !publishStatements.isEmpty();
    }

    /** Throws the short form, for the status of a running follower. */
    public void throwIfFatal() throws WrongSetUpException {
        if (preventsStart) {
            throw new WrongSetUpException(toString());
        }
    }

    /** Throws the full {@linkplain #toReport report}, for the check at the start. */
    public void reportIfFatal(SetUpContext setUpContext) throws WrongSetUpException {
        if (preventsStart) {
            throw new WrongSetUpException(toReport(setUpContext), this);
        }
    }

    /**
     * One line for each problem, and then blocks to paste, each with a heading and indented by four spaces. The starter merges the reports
     * of all caches by these lines.
     */
    public String toReport(SetUpContext setUpContext) {
        return "The database setup is incomplete.\n"
                + messages.stream().map(message -> "- " + message + ".\n").collect(Collectors.joining())
                + settingsBlocks()
                + block("Run this as an administrator of " + setUpContext.address() + ":", statements());
    }

    /** A server's or a driver's error in one line, and without the connection ID by which MariaDB's driver makes each one unique. */
    public static String describe(Exception error) {
        return String.valueOf(error.getMessage())
                .replaceAll("\\(conn=\\d+\\) |\\s+Position: \\d+", "")
                .strip()
                .replaceAll("\\s+", " ")
                .replaceFirst("\\.$", "");
    }

    private List<String> statements() {
        return Stream.concat(fixStatements.stream(), publishStatements.stream())
                .map(statement -> statement + ";")
                .toList();
    }

    private String settingsBlocks() {
        return settingsByHeading.entrySet().stream()
                .map(settings -> block(settings.getKey(), List.copyOf(settings.getValue())))
                .collect(Collectors.joining());
    }

    private static String block(String heading, List<String> lines) {
        return lines.isEmpty()
                ? ""
                : lines.stream().map(line -> "    " + line + "\n").collect(Collectors.joining("", heading + "\n", ""));
    }

    @Override
    public String toString() {
        String blocks = settingsBlocks() + block("Run this as an administrator of the database:", statements());
        return String.join(". ", messages) + (blocks.isEmpty() ? "." : ". " + blocks);
    }
}
