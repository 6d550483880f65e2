package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.internal.format.Entry;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the gate says: in which history of Redis values are valid, and under which number, for each slot.
 *
 * <p>Its text in the database is {@code 0:NUMBER:HISTORY 5461:NUMBER:HISTORY}: each statement holds from its slot to the next
 * one's. Without a history the slots are closed: no value is valid there. An empty text is a gate that nobody has changed yet,
 * and closed. After the statements come the {@linkplain Lease leases} of near caches, if there are any.
 *
 * @param statements in the order of their slots; the first one begins at slot 0
 * @param leases in the order of their caches
 */
public record GateState(List<Statement> statements, List<Lease> leases) {

    private static final Pattern LEASE = Pattern.compile(Lease.PREFIX + "[0-9]{1,4}:[0-9a-zA-Z]+:[0-9]{1,5}");

    /** As the migration leaves it. */
    public static final GateState NEW = new GateState(List.of(new Statement(0, "0", "")));

    /**
     * What the gate says of some slots.
     *
     * @param from the first of them
     * @param number random, and given only once: values and claims with another one are void
     * @param history in which values are valid; empty if in none
     */
    public record Statement(int from, String number, String history) {

        public boolean names(String other) {
            return !isClosed() && history.equals(other);
        }

        public boolean isClosed() {
            return history.isEmpty();
        }

        private boolean saysTheSameAs(Statement other) {
            return number.equals(other.number) && history.equals(other.history);
        }

        private Statement from(int slot) {
            return slot == from ? this : new Statement(slot, number, history);
        }

        private String text() {
            return from + ":" + number + ":" + history;
        }
    }

    public GateState {
        statements = List.copyOf(statements);
        leases = List.copyOf(leases);
    }

    GateState(List<Statement> statements) {
        this(statements, List.of());
    }

    public static GateState parse(String text) {
        if (text.isBlank()) {
            return NEW;
        }
        List<Statement> statements = new ArrayList<>();
        List<Lease> leases = new ArrayList<>();
        int next = 0;
        for (String part : text.strip().split(" ", -1)) {
            if (LEASE.matcher(part).matches()) {
                String[] fields = part.substring(Lease.PREFIX.length()).split(":", -1);
                leases.add(new Lease(Integer.parseInt(fields[0]), fields[1], Integer.parseInt(fields[2])));
                continue;
            }
            String[] fields = part.split(":", -1);
            boolean readable = fields.length == 3
                    && fields[0].matches("[0-9]{1,5}")
                    && Entry.isWord(fields[1])
                    && (fields[2].isEmpty() || Entry.isWord(fields[2]));
            int from = readable ? Integer.parseInt(fields[0]) : -1;
            if (from < next || from > SlotRange.ALL.last() || (next == 0 && from > 0)) {
                throw new IllegalArgumentException("The state of lockstep_gate cannot be read at \"" + part
                        + "\". Set it to '' and add 1 to its version: the cache starts empty, and"
                        + " shows nothing old.");
            }
            statements.add(new Statement(from, fields[1], fields[2]));
            next = from + 1;
        }
        return new GateState(statements, leases);
    }

    public String text() {
        return Stream.concat(
                        statements.stream().map(Statement::text),
                        leases.stream().map(Lease::text))
                .collect(Collectors.joining(" "));
    }

    public Statement at(int slot) {
        int i = statements.size() - 1;
        while (statements.get(i).from() > slot) {
            i--;
        }
        return statements.get(i);
    }

    /** The slots of one of the {@link #statements}. */
    SlotRange range(int i) {
        return new SlotRange(statements.get(i).from(), end(i) - 1);
    }

    private int end(int i) {
        return i + 1 < statements.size() ? statements.get(i + 1).from() : SlotRange.ALL.last() + 1;
    }

    /** The statements that overlap these slots. */
    List<Statement> within(SlotRange slots) {
        List<Statement> some = new ArrayList<>();
        for (int i = 0; i < statements.size(); i++) {
            if (statements.get(i).from() <= slots.last() && end(i) > slots.first()) {
                some.add(statements.get(i));
            }
        }
        return some;
    }

    /** Names a history for these slots. The new number voids their present values. */
    public GateState named(SlotRange slots, String history, String number) {
        return changed(slots, old -> new Statement(old.from(), number, history));
    }

    /**
     * Voids all values, since the database may have lost the commits that they show. Also drops the leases, since no near cache
     * has a valid value that a writer must wait for.
     */
    public GateState renewed(String number) {
        GateState renewed = changed(SlotRange.ALL, old -> new Statement(old.from(), number, old.history()));
        return new GateState(renewed.statements);
    }

    /** The lease of a cache, by its lock; null if it never had one. */
    @Nullable
    Lease lease(int cache) {
        for (Lease lease : leases) {
            if (lease.cache() == cache) {
                return lease;
            }
        }
        return null;
    }

    /** Whether every writer knows today's names of keys. */
    public boolean allowsRenamedKeys() {
        return leases.contains(Lease.NO_FIRST_RELEASE);
    }

    /** How long the lease of a cache is; 0 if it has none. */
    public int millis(int cache) {
        Lease lease = lease(cache);
        return lease == null ? 0 : lease.millis();
    }

    /** Replaces the lease of a cache. */
    public GateState with(Lease lease) {
        List<Lease> result = new ArrayList<>(leases);
        result.removeIf(old -> old.cache() == lease.cache());
        result.add(lease);
        result.sort(Comparator.comparingInt(Lease::cache));
        return new GateState(statements, result);
    }

    /** Changes the statements for these slots only. */
    GateState changed(SlotRange slots, UnaryOperator<Statement> change) {
        List<Statement> result = new ArrayList<>();
        for (int i = 0; i < statements.size(); i++) {
            Statement old = statements.get(i);
            int end = end(i);
            int first = Math.max(old.from(), slots.first());
            int after = Math.min(end, slots.last() + 1);
            if (first >= after) {
                add(result, old);
                continue;
            }
            if (old.from() < first) {
                add(result, old);
            }
            add(result, change.apply(old.from(first)));
            if (after < end) {
                add(result, old.from(after));
            }
        }
        return new GateState(result, leases);
    }

    private static void add(List<Statement> statements, Statement next) {
        if (statements.isEmpty() || !statements.get(statements.size() - 1).saysTheSameAs(next)) {
            statements.add(next);
        }
    }
}
