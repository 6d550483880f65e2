package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SelectionOverlap;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.Message;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Maintains one copy's entry in the target's registry of named copies. Copies with {@code --copy-name} may share a target, and the registry
 * ensures that no two of them write the same keys. An unnamed copy needs the whole target, and has no entry. Thread-safe.
 */
public final class CopyRegistry {
    /* An entry is a field "copy:NAME" with the value "SELECTION from SOURCE", in the hash of the unnamed copy's records. An older release
     * fails on these unknown fields, as intended. If they were elsewhere, it would find no copy, and remove the data of all sources. */

    static final String FIELD_PREFIX = "copy:";

    private static final String KEY = MetadataKeys.UNNAMED.recordsKey();
    private static final String SOURCE_SEPARATOR = " from ";
    private static final int MAX_ATTEMPTS = 20;

    /** The databases and keys that this copy writes. */
    private final KeySelection selection;

    private final String entry;
    private volatile boolean registered;
    private volatile Map<String, String> otherEntries = Map.of();

    /** @param source describes the source in messages; must not contain secrets */
    public CopyRegistry(KeySelection selection, String source) {
        this.selection = selection;
        this.entry = selection + SOURCE_SEPARATOR + source;
    }

    /**
     * The copies into a deployment.
     *
     * @param entries the selection and the source of each named copy
     * @param hasUnnamed whether a copy without a name has records or the lease there
     */
    public record Listing(Map<String, String> entries, boolean hasUnnamed) {

        /** Parses the record hash of the unnamed copy, and its lease key if that was read. */
        public static Listing of(Reply records, @Nullable Reply lease) {
            Map<String, Reply> fields = records.fields();
            Map<String, String> entries = new TreeMap<>();
            fields.forEach((field, value) -> {
                if (field.startsWith(FIELD_PREFIX)) {
                    entries.put(field.substring(FIELD_PREFIX.length()), String.valueOf(value.string()));
                }
            });
            boolean hasUnnamedRecords = fields.size() > entries.size();
            return new Listing(entries, hasUnnamedRecords || (lease != null && lease.bytes() != null));
        }

        public List<String> otherNames(MetadataKeys metadataKeys) {
            return entries.keySet().stream()
                    .filter(name -> !name.equals(metadataKeys.name()))
                    .toList();
        }

        /** Whether the given copy is named but has no entry, because it is new or its entry was removed. */
        boolean isUnregistered(MetadataKeys metadataKeys) {
            return metadataKeys.isNamed() && !entries.containsKey(metadataKeys.name());
        }

        /** Why a copy of this selection cannot be made into the deployment, and what to do; null if it can. */
        public @Nullable String rejectionReason(KeySelection selection) {
            MetadataKeys metadataKeys = selection.metadataKeys();
            if (!metadataKeys.isNamed()) {
                return entries.isEmpty()
                        ? null
                        : "The target is used by other syncs (--copy-name " + String.join(", ", entries.keySet())
                                + "). Without a name, this sync could delete their keys. Give it its own --copy-name."
                                + " If the other syncs are no longer used, " + removalAdvice(entries.keySet());
            }
            if (hasUnnamed) {
                return "Cannot use --copy-name: the target is used by another sync that has no name. Stop the other"
                        + " sync, delete its metadata keys (prefix '" + MetadataKeys.PREFIX
                        + "') from the target, and restart it with its own --copy-name";
            }
            for (String name : otherNames(metadataKeys)) {
                String other = String.valueOf(entries.get(name));
                String example = SelectionOverlap.findCollision(selection, selectionOf(name, other));
                if (example != null) {
                    return "The sync '" + metadataKeys.name() + "' could write the same keys as the sync '" + name
                            + "', which copies " + other + ". For example, " + example
                            + ". Keep their keys apart with a prefix (--map-prefix '=" + metadataKeys.name()
                            + ":'), separate databases (--map-database) or filters (--include, --exclude). If '" + name
                            + "' is no longer used, " + removalAdvice(Set.of(name));
                }
            }
            return null;
        }

        private static String removalAdvice(Set<String> names) {
            return "run this on the target: HDEL '" + KEY + "' " + FIELD_PREFIX
                    + String.join(" " + FIELD_PREFIX, names);
        }

        private static KeySelection selectionOf(String name, String entry) {
            try {
                return KeySelection.parse(entry.substring(0, entry.indexOf(SOURCE_SEPARATOR)));
            } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
                throw new OperatorNeededException(
                        "Cannot parse the target's entry for the sync '" + name + "': \"" + entry
                                + "\". Use the Lockstep version that started that sync."
                                + " If the sync is no longer used, " + removalAdvice(Set.of(name)),
                        e);
            }
        }
    }

    public MetadataKeys metadataKeys() {
        return selection.metadataKeys();
    }

    /**
     * Adds or updates the entry of a named copy. An unnamed copy only checks that the target has no named copies. The caller must hold the
     * lease.
     *
     * @param node the owner of slot 0
     * @throws OperatorNeededException if another copy conflicts with this copy
     */
    public void register(ServerConnection node) throws RetryLaterException, InterruptedException {
        Listing listing = read(node);
        if (!metadataKeys().isNamed()) {
            requireNoConflict(listing);
            return;
        }
        // Checks and writes under WATCH, until the entry is stored. An entry that is there already needs no check,
        // since each later copy was checked against it.
        for (int attempt = 0; !entry.equals(listing.entries().get(metadataKeys().name())); attempt++) {
            if (attempt == MAX_ATTEMPTS) {
                throw new RetryLaterException(Message.of("sync.target.registry-contended"));
            }
            node.call("WATCH", KEY, MetadataKeys.UNNAMED.leaseOwnerKey());
            requireNoConflict(read(node));
            node.callInTransaction(
                    RespCommand.of("HSET", KEY, FIELD_PREFIX + metadataKeys().name(), entry));
            listing = read(node);
        }
        Map<String, String> others = new TreeMap<>(listing.entries());
        others.remove(metadataKeys().name());
        otherEntries = others;
        registered = true;
    }

    private void requireNoConflict(Listing listing) {
        String rejectionReason = listing.rejectionReason(selection);
        if (rejectionReason != null) {
            throw new OperatorNeededException(rejectionReason);
        }
    }

    /** If the copy's entry was removed, another copy may have written its keys, so it must not resume. The caller holds the lease. */
    void deleteRecordsIfUnregistered(ServerConnection node) throws RetryLaterException, InterruptedException {
        if (metadataKeys().isNamed() && read(node).isUnregistered(metadataKeys())) {
            node.call("DEL", metadataKeys().recordsKey(), metadataKeys().checkpointKey(0));
        }
    }

    public static Listing read(ServerConnection node) throws RetryLaterException, InterruptedException {
        return Listing.of(node.call("HGETALL", KEY), node.call("GET", MetadataKeys.UNNAMED.leaseOwnerKey()));
    }

    /** Restores the entry of a named copy after a flush or a failover of the target has removed it. */
    void restoreEntry(ServerConnection node) throws RetryLaterException, InterruptedException {
        if (metadataKeys().isNamed() && registered) {
            register(node);
        }
    }

    /** As {@link #restoreEntry}. An unnamed copy instead checks that no named copy has started while it had no lease. */
    void restoreAfterLeaseLoss(ServerConnection node) throws RetryLaterException, InterruptedException {
        if (!metadataKeys().isNamed() || registered) {
            register(node);
        }
    }

    /** Whether the server lists another copy exactly as it did at the last registration, which shows that it is still the same target. */
    boolean listsKnownCopy(ServerConnection node) throws RetryLaterException, InterruptedException {
        return !Collections.disjoint(
                otherEntries.entrySet(), read(node).entries().entrySet());
    }

    public void unregister(ServerConnection node) throws RetryLaterException, InterruptedException {
        registered = false;
        if (metadataKeys().isNamed()) {
            node.call("HDEL", KEY, FIELD_PREFIX + metadataKeys().name());
        }
    }
}
