package dev.lockstep.readthrough.internal.log;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Collects the configuration problems that prevent reading a database's change log, with the SQL that fixes them, to report all at once.
 * Confined to one thread.
 */
final class SetUpProblems {

    private final Set<String> messages = new LinkedHashSet<>();
    private final Set<String> fixStatements = new LinkedHashSet<>();
    private final Set<String> publishStatements = new LinkedHashSet<>();

    private final Set<String> warnings = new LinkedHashSet<>();
    private boolean preventsStart;

    /** @param sql the statements that fix the problem, in order */
    void add(String message, String... sql) {
        preventsStart = true;
        messages.add(message);
        fixStatements.addAll(List.of(sql));
    }

    void add(Rule rule, String clause, String... sql) {
        add("The rule " + rule + " " + clause, sql);
    }

    /** Its statement comes after all others, since a published table without a replica identity refuses updates. */
    void addUnpublishedTable(Rule rule, String table) {
        add(rule, "needs its table in the publication lockstep");
        publishStatements.add("alter publication lockstep add table " + table);
    }

    /** Notes a set-up that works, but costs hits. */
    void warn(Rule rule, String clause) {
        warnings.add("The rule " + rule + " " + clause);
    }

    Set<String> warnings() {
        return warnings;
    }

    void addAll(SetUpProblems other) {
        preventsStart |= other.preventsStart;
        addTolerated(other);
    }

    /** Adds problems with which an application still starts. */
    void addTolerated(SetUpProblems other) {
        warnings.addAll(other.warnings);
        messages.addAll(other.messages);
        fixStatements.addAll(other.fixStatements);
        publishStatements.addAll(other.publishStatements);
    }

    boolean isEmpty() {
        return messages.isEmpty();
    }

    void throwIfFatal() throws WrongSetUpException {
        if (preventsStart) {
            throw new WrongSetUpException(toString());
        }
    }

    @Override
    public String toString() {
        String sql = Stream.concat(fixStatements.stream(), publishStatements.stream())
                .map(statement -> "    " + statement + ";\n")
                .collect(Collectors.joining());
        return String.join(". ", messages)
                + (sql.isEmpty() ? "." : ". Run this as an administrator of the database:\n" + sql);
    }
}
