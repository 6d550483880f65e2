package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Overlap;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Keeps one copy's entry in the target's list of named copies, so that no two copies write the same keys. Thread-safe. */
public final class CopyRegister {
    /* The entries are fields of the hash in which a copy without a name keeps its records. Older releases stop at a field that they
     * do not know. With a key of its own, they would take the target for one without a copy, and remove the data of all sources. */

    /** The beginning of an entry's field, before the name. */
    static final String FIELD = "copy:";

    private static final String KEY = OwnKeys.UNNAMED.records();
    private static final String FROM = " from ";
    private static final int ATTEMPTS = 20;

    private final Selection selection;
    private final String entry;
    private volatile boolean joined;
    private volatile Set<String> siblings = Set.of();

    /** @param source for messages, without secrets */
    public CopyRegister(Selection selection, String source) {
        this.selection = selection;
        this.entry = selection + FROM + source;
    }

    /**
     * The copies into a deployment.
     *
     * @param entries the selection and the source of each named copy
     * @param hasUnnamed whether a copy without a name has records or the lease there
     */
    public record Listed(Map<String, String> entries, boolean hasUnnamed) {

        /** Reads the records of a copy without a name, and its lease if that was asked for. */
        public static Listed of(Reply records, @Nullable Reply lease) {
            Map<String, Reply> fields = records.fields();
            Map<String, String> entries = new TreeMap<>();
            fields.forEach((field, value) -> {
                if (field.startsWith(FIELD)) {
                    entries.put(field.substring(FIELD.length()), String.valueOf(value.string()));
                }
            });
            return new Listed(entries, fields.size() > entries.size() || (lease != null && lease.bytes() != null));
        }

        /** The names of the copies beside this one. */
        public List<String> besides(OwnKeys own) {
            return entries.keySet().stream()
                    .filter(name -> !name.equals(own.name()))
                    .toList();
        }

        /** Whether a copy has a name that is not listed: it is new, or was dropped. */
        boolean lacks(OwnKeys own) {
            return own.isNamed() && !entries.containsKey(own.name());
        }

        /** Why a copy of this selection cannot be made into the deployment, and what to do; null if it can. */
        public @Nullable String objection(Selection selection) {
            OwnKeys own = selection.own();
            if (!own.isNamed()) {
                return entries.isEmpty()
                        ? null
                        : "The target holds the named copies " + entries.keySet()
                                + ", whose keys this copy could remove."
                                + " Give this one a name too, with --copy-name. If they were given up, "
                                + drop(entries.keySet());
            }
            if (hasUnnamed) {
                return "The target holds a copy without a name; expected only copies with --copy-name. Stop that one, delete"
                        + " the target's keys that begin with " + OwnKeys.PREFIX + ", and start it with a name too";
            }
            for (String name : besides(own)) {
                String other = String.valueOf(entries.get(name));
                String example = Overlap.of(selection, selectionOf(name, other));
                if (example != null) {
                    return "The copy '" + own.name() + "' could write the same keys as the copy '" + name + "' ("
                            + other + "): " + example
                            + ". Keep them apart with --map-prefix, such as =" + own.name()
                            + ":, with --databases and --map-database, or with --include and --exclude. If '" + name
                            + "' was given up, " + drop(Set.of(name));
                }
            }
            return null;
        }

        private static String drop(Set<String> names) {
            return "run this at the target: HDEL '" + KEY + "' " + FIELD + String.join(" " + FIELD, names);
        }

        private static Selection selectionOf(String name, String entry) {
            try {
                return Selection.parse(entry.substring(0, entry.indexOf(FROM)));
            } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
                throw new OperatorNeededException(
                        "The target says that the copy '" + name + "' takes \"" + entry
                                + "\", which cannot be read. Use the"
                                + " release that began that copy. If it was given up, " + drop(Set.of(name)),
                        e);
            }
        }
    }

    OwnKeys own() {
        return selection.own();
    }

    /**
     * Adds a named copy to the list, or changes its entry. A copy without a name only checks that it is alone. Call it with the lease.
     *
     * @param node the owner of slot 0
     * @throws OperatorNeededException if another copy is in the way
     */
    public void join(ServerConnection node) throws RetryLaterException, InterruptedException {
        Listed listed = read(node);
        if (!own().isNamed()) {
            check(listed);
            return;
        }
        // An entry that is there already needs no check: each later copy was checked against it.
        for (int attempt = 0; !entry.equals(listed.entries().get(own().name())); attempt++) {
            if (attempt == ATTEMPTS) {
                throw new RetryLaterException("other processes kept changing the target's list of copies");
            }
            node.ask("WATCH", KEY, OwnKeys.UNNAMED.owner());
            check(read(node));
            node.askInTransaction(CommandWords.of("HSET", KEY, FIELD + own().name(), entry));
            listed = read(node);
        }
        siblings = Set.copyOf(listed.besides(own()));
        joined = true;
    }

    private void check(Listed listed) {
        String objection = listed.objection(selection);
        if (objection != null) {
            throw new OperatorNeededException(objection);
        }
    }

    /** A copy that was dropped from the list must not resume: another may have had its keys since. Call it with the lease. */
    void forgetIfDropped(ServerConnection node) throws RetryLaterException, InterruptedException {
        if (own().isNamed() && read(node).lacks(own())) {
            node.ask("DEL", own().records(), own().checkpoints(0));
        }
    }

    public static Listed read(ServerConnection node) throws RetryLaterException, InterruptedException {
        return Listed.of(node.ask("HGETALL", KEY), node.ask("GET", OwnKeys.UNNAMED.owner()));
    }

    /**
     * Restores the entry after a flush or a failover of the target has removed it.
     *
     * @param leaseWasGone whether a named copy may have begun beside one without a name
     */
    void confirm(ServerConnection node, boolean leaseWasGone) throws RetryLaterException, InterruptedException {
        if (own().isNamed() ? joined : leaseWasGone) {
            join(node);
        }
    }

    /** Whether a server has the entry of a copy that was last seen beside this one. */
    boolean findsSibling(ServerConnection node) throws RetryLaterException, InterruptedException {
        return !Collections.disjoint(siblings, read(node).entries().keySet());
    }

    public void leave(ServerConnection node) throws RetryLaterException, InterruptedException {
        joined = false;
        if (own().isNamed()) {
            node.ask("HDEL", KEY, FIELD + own().name());
        }
    }
}
