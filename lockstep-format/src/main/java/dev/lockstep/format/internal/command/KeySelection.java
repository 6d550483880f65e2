package dev.lockstep.format.internal.command;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.Glob;
import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.topology.internal.KeySlot;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Says which keys a copy or a load (an import of files) takes from its source, and what they are called in the target. Immutable.
 *
 * <p>A key is selected if its database is listed, the filter accepts its name, its slot is assigned, and it is not skipped. All four tests
 * apply to the source's key. Callers mostly have the target's key, though, so methods take the target's database and name, unless their
 * name or a parameter says "source". With the prefix mapping {@code a:} to {@code b:}, {@code selects} takes {@code b:1}, and tests
 * {@code a:1}.
 *
 * @param databases the selected source databases; empty for all
 * @param filter include and exclude patterns
 * @param metadataKeys the keys in which the copy stores its own state; all others are user keys. Copies that share a target have names
 * @param skippedKeys source keys that a load skips because another server's files have them; null if there are none
 * @param assignedSlots the source slots to copy, if other processes or threads copy the rest; null for all. Must not be modified
 */
public record KeySelection(
        Set<Integer> databases,
        KeyFilter filter,
        KeyMapping mapping,
        MetadataKeys metadataKeys,
        @Nullable Predicate<DatabaseKey> skippedKeys,
        @Nullable BitSet assignedSlots) {

    public static final KeySelection ALL = new KeySelection(Set.of(), KeyFilter.ALL);

    // What an unselected database or key is mapped to. Its own number or name might be that of a selected one.
    private static final int UNSELECTED_DATABASE = Integer.MAX_VALUE;
    private static final byte[] UNSELECTED_NAME = Resp.ascii(MetadataKeys.PREFIX + "left-out");

    public KeySelection {
        databases = Set.copyOf(databases);
    }

    public KeySelection(Set<Integer> databases, KeyFilter filter) {
        this(databases, filter, KeyMapping.NONE, MetadataKeys.UNNAMED);
    }

    public KeySelection(Set<Integer> databases, KeyFilter filter, KeyMapping mapping, MetadataKeys metadataKeys) {
        this(databases, filter, mapping, metadataKeys, null, null);
    }

    public KeySelection skipping(Predicate<DatabaseKey> sourceKeys) {
        return new KeySelection(databases, filter, mapping, metadataKeys, sourceKeys, assignedSlots);
    }

    public KeySelection restrictToSlots(BitSet sourceSlots) {
        BitSet intersection = slots();
        intersection.and(sourceSlots);
        BitSet assigned = intersection.cardinality() == KeySlot.COUNT ? null : intersection;
        return new KeySelection(databases, filter, mapping, metadataKeys, skippedKeys, assigned);
    }

    /** The selected source slots, as a new set. */
    public BitSet slots() {
        return assignedSlots == null ? SlotSets.all() : (BitSet) assignedSlots.clone();
    }

    public boolean hasSourceSlot(int slot) {
        return assignedSlots == null || assignedSlots.get(slot);
    }

    /** The same selection, for a load that builds some keys under temporary names. */
    public KeySelection withStaging(Staging staging) {
        return new KeySelection(
                databases, filter, mapping.withStaging(staging), metadataKeys, skippedKeys, assignedSlots);
    }

    /** Whether every key is selected, and none is mapped. */
    public boolean isAll() {
        return assignedSlots == null && isAllIgnoringSlots();
    }

    /** Whether patterns or a list of databases may leave out keys of the source. */
    public boolean isPartial() {
        return !databases.isEmpty() || !filter.isAll();
    }

    /** Whether the target may hold data of others beside this copy's. */
    public boolean sharesTarget() {
        return isPartial() || !mapping.isIdentity() || metadataKeys.isNamed();
    }

    private boolean isAllIgnoringSlots() {
        return databases.isEmpty() && filter.isAll() && skippedKeys == null && mapping.isIdentity();
    }

    /** Whether every key of the selected databases is selected. */
    boolean hasWholeDatabases() {
        return filter.isAll() && skippedKeys == null && assignedSlots == null;
    }

    public boolean hasDatabase(int database) {
        return mapping.isIdentity()
                ? hasSourceDatabase(database)
                : database != UNSELECTED_DATABASE && !sourceDatabases(database).isEmpty();
    }

    /** Whether the target's key comes from a selected source key. Unlike {@link #selectsUserKey}, it may accept a metadata key. */
    public boolean selects(int database, byte[] key) {
        return matchesDatabaseAndName(database, key)
                && (assignedSlots == null || assignedSlots.get(sourceSlot(key)))
                && (skippedKeys == null
                        || toSourceKeys(DatabaseKey.of(database, key)).stream().noneMatch(skippedKeys));
    }

    private boolean matchesDatabaseAndName(int database, byte[] key) {
        if (mapping.isIdentity()) {
            return hasDatabase(database) && matchesPatterns(key);
        }
        byte[] name = mapping.sourceName(key);
        return name != null
                && hasDatabase(database)
                && selectsSourceName(name)
                && !MetadataKeys.isMetadataKey(ByteBuffer.wrap(key));
    }

    /**
     * Applies the filter to a name that is not mapped. A named copy with patterns may share its target database with other copies. So it
     * leaves out metadata keys that it finds in its source, since they could overwrite those of another copy.
     */
    private boolean matchesPatterns(byte[] key) {
        return (metadataKeys.isNamed() && !filter.isAll()) ? filter.selectsUserKey(key) : filter.matchesFinalName(key);
    }

    public boolean selectsUserKey(DatabaseKey key) {
        return selects(key.database(), key.bytes()) && !key.isMetadataKey();
    }

    /** As {@link #selects(int, byte[])}, for a command's key, which is not copied unless its name matters. */
    public boolean selects(int database, RespCommand command, int keyIndex) {
        if (filter.isAll() && skippedKeys == null && mapping.isIdentity()) {
            return hasDatabase(database) && (assignedSlots == null || assignedSlots.get(command.slot(keyIndex)));
        }
        return selects(database, command.bytes(keyIndex));
    }

    /** The same keys, under the source's databases and names. */
    public KeySelection withoutMapping() {
        return new KeySelection(databases, filter, KeyMapping.NONE, MetadataKeys.UNNAMED, null, assignedSlots);
    }

    public boolean hasSourceDatabase(int database) {
        return databases.isEmpty() || databases.contains(database);
    }

    public boolean selectsSourceKey(DatabaseKey key) {
        return hasSourceDatabase(key.database())
                && (assignedSlots == null || assignedSlots.get(KeySlot.of(key.bytes())))
                && (skippedKeys == null || !skippedKeys.test(key))
                && (mapping.isIdentity()
                        ? matchesPatterns(key.bytes()) && !key.isMetadataKey()
                        : selectsSourceName(key.bytes()));
    }

    /** For a source key of which only the beginning is known: false if the key is certainly not selected. */
    public boolean maySelectSourceKeyWithPrefix(int database, byte[] prefix) {
        return hasSourceDatabase(database) && filter.mayMatchWithPrefix(Staging.finalNameOf(prefix));
    }

    /** Besides the filter's user keys, a load takes the temporary keys that an earlier copy left in the files: later commands use them. */
    private boolean selectsSourceName(byte[] sourceName) {
        return filter.selectsUserKey(sourceName) || mapping.staging().loadsTempKey(sourceName);
    }

    /** The selected source databases that map to this one. */
    public List<Integer> sourceDatabases(int target) {
        return mapping.sourceDatabases(target).stream()
                .filter(this::hasSourceDatabase)
                .toList();
    }

    /** The other selected source databases that map to the same target database as this one. */
    public List<Integer> mergedWith(int source) {
        return mapping.isIdentity() || !hasSourceDatabase(source)
                ? List.of()
                : sourceDatabases(mapping.targetDatabase(source)).stream()
                        .filter(other -> other != source)
                        .toList();
    }

    public boolean mergesDatabases() {
        return mapping.mappedDatabases().stream()
                .anyMatch(source -> !mergedWith(source).isEmpty());
    }

    /** Maps a source database. One that is not selected gets a number for which {@link #hasDatabase} is false. */
    public int databaseAtTarget(int source) {
        return mapping.isIdentity() || hasSourceDatabase(source) ? mapping.targetDatabase(source) : UNSELECTED_DATABASE;
    }

    /**
     * Maps a source key. One that is not selected gets a placeholder that is not selected either.
     *
     * @throws OperatorNeededException if another key may get the same name
     */
    public DatabaseKey toTargetKey(DatabaseKey source) {
        if (mapping.isIdentity()) {
            return source;
        }
        int database = databaseAtTarget(source.database());
        return DatabaseKey.of(
                database, database == UNSELECTED_DATABASE ? UNSELECTED_NAME : nameAtTarget(source.bytes()));
    }

    /** Maps the name of a source key in a selected database, as {@link #toTargetKey} does. */
    public byte[] nameAtTarget(byte[] name) {
        if (mapping.isIdentity()) {
            return name;
        }
        if (!selectsSourceName(name)) {
            return UNSELECTED_NAME;
        }
        String conflict = mapping.findConflict(name);
        if (conflict != null) {
            throw new OperatorNeededException(
                    "Cannot continue, because " + conflict + ". " + KeyMapping.CONFLICT_ADVICE);
        }
        return mapping.targetName(name);
    }

    /** The source keys that map to this selected key. There are several only if databases are merged. */
    public List<DatabaseKey> toSourceKeys(DatabaseKey target) {
        return mapping.isIdentity()
                ? List.of(target)
                : sourceDatabases(target.database()).stream()
                        .map(database ->
                                DatabaseKey.of(database, Objects.requireNonNull(mapping.sourceName(target.bytes()))))
                        .toList();
    }

    public int sourceSlot(byte[] target) {
        return KeySlot.of(mapping.renamesKeys() ? Objects.requireNonNull(mapping.sourceName(target)) : target);
    }

    /** Whether the two selections may have a key in common. If in doubt, as with any mapping, it returns true. */
    public boolean mayShareKeys(KeySelection other) {
        if (!mapping.isIdentity() || !other.mapping.isIdentity()) {
            return true;
        }
        if (!databases.isEmpty() && !other.databases.isEmpty() && Collections.disjoint(databases, other.databases)) {
            return false;
        }
        for (Glob pattern : filter.effectiveIncludes()) {
            for (Glob otherPattern : other.filter.effectiveIncludes()) {
                if (pattern.mayOverlap(otherPattern)
                        && !isExcludedBy(pattern, other)
                        && !isExcludedBy(otherPattern, this)) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Whether this is the other selection, with the same or more exclude patterns. */
    public boolean onlyExcludesMoreThan(KeySelection other) {
        return databases.equals(other.databases)
                && mapping.equals(other.mapping)
                && encodeAll(filter.include()).equals(encodeAll(other.filter.include()))
                && encodeAll(filter.exclude()).containsAll(encodeAll(other.filter.exclude()));
    }

    private static Set<String> encodeAll(List<Glob> patterns) {
        return patterns.stream().map(KeySelection::encodePattern).collect(Collectors.toSet());
    }

    private static boolean isExcludedBy(Glob pattern, KeySelection selection) {
        return selection.filter.exclude().stream().anyMatch(excluded -> excluded.covers(pattern));
    }

    /** Reads what {@link #toString()} wrote, or throws {@link IllegalArgumentException}. */
    public static KeySelection parse(String text) {
        if (text.equals(ALL.toString())) {
            return ALL;
        }
        Set<Integer> databases = new TreeSet<>();
        List<Glob> include = new ArrayList<>();
        List<Glob> exclude = new ArrayList<>();
        KeyMapping mapping = KeyMapping.NONE;
        for (String part : text.split(" ", -1)) {
            String[] nameAndValues = part.split("=", 2);
            for (String value : nameAndValues.length == 2 ? nameAndValues[1].split(",", -1) : new String[0]) {
                String[] fromTo = value.split("=", -1);
                switch (nameAndValues[0]) {
                    case "databases" -> {
                        if (!value.equals("all")) {
                            databases.add(Integer.valueOf(value));
                        }
                    }
                    case "include" -> include.add(decodePattern(value));
                    case "exclude" -> exclude.add(decodePattern(value));
                    case "map-database" ->
                        mapping = mapping.withDatabase(Integer.parseInt(fromTo[0]), Integer.parseInt(fromTo[1]));
                    case "map-prefix" -> mapping = mapping.withPrefix(fromTo[0], fromTo[1]);
                    default -> throw new IllegalArgumentException("Invalid key selection '" + text + "'");
                }
            }
        }
        return new KeySelection(databases, new KeyFilter(include, exclude), mapping, MetadataKeys.UNNAMED);
    }

    private static Glob decodePattern(String text) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(text.length());
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) == '%') {
                bytes.write(Integer.parseInt(text.substring(i + 1, i + 3), 16));
                i += 2;
            } else {
                bytes.write(text.charAt(i));
            }
        }
        return new Glob(bytes.toByteArray());
    }

    /**
     * The form that is stored in the target to detect a changed selection, and shown in messages. It is {@code everything}, or for example
     * {@code databases=0,1 include=a*,b* exclude=c* map-database=1=2 map-prefix=a:=b:}. It omits the slots and the skipped keys.
     */
    @Override
    public String toString() {
        if (isAllIgnoringSlots()) {
            return "everything";
        }
        String numbers = databases.stream().sorted().map(String::valueOf).collect(Collectors.joining(","));
        return "databases=" + (databases.isEmpty() ? "all" : numbers) + formatPatterns(" include=", filter.include())
                + formatPatterns(" exclude=", filter.exclude()) + mapping;
    }

    private static String formatPatterns(String name, List<Glob> patterns) {
        return patterns.isEmpty()
                ? ""
                : patterns.stream()
                        .map(KeySelection::encodePattern)
                        .sorted()
                        .distinct()
                        .collect(Collectors.joining(",", name, ""));
    }

    /** Writes separators, quotes and unprintable bytes as {@code %HH}. */
    private static String encodePattern(Glob pattern) {
        return KeyText.encode(pattern.bytes(), ",%'\"", "%");
    }
}
