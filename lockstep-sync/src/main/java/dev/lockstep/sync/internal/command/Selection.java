package dev.lockstep.sync.internal.command;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.Glob;
import dev.lockstep.sync.internal.key.KeyFilter;
import dev.lockstep.sync.internal.key.KeyMap;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.internal.KeySlot;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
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
 * The keys that a copy takes from the source and manages in the target: all, or those of some databases and patterns. Immutable.
 *
 * <p>Its methods take the target's databases and names, unless their own names say "source".
 *
 * @param databases of the source, by number; none for all
 * @param keys by their names at the source
 * @param own the keys that the copy keeps for itself, which tell whether it shares the target
 * @param spared keys of the source that are left out because the files of another server have them; null if there are none
 * @param share the slots that the keys have at the source, if others take the rest; null for all. Must not be changed
 */
public record Selection(
        Set<Integer> databases,
        KeyFilter keys,
        KeyMap map,
        OwnKeys own,
        @Nullable Predicate<DatabaseKey> spared,
        @Nullable BitSet share) {

    public static final Selection ALL = new Selection(Set.of(), KeyFilter.ALL);
    private static final List<Glob> EVERY = List.of(new Glob("*"));

    // Where keys are mapped, these stand for a database and a name that are not selected.
    private static final int NO_DATABASE = Integer.MAX_VALUE;
    private static final byte[] NO_NAME = (OwnKeys.PREFIX + "left-out").getBytes(StandardCharsets.US_ASCII);

    public Selection {
        databases = Set.copyOf(databases);
    }

    public Selection(Set<Integer> databases, KeyFilter keys) {
        this(databases, keys, KeyMap.NONE, OwnKeys.UNNAMED);
    }

    public Selection(Set<Integer> databases, KeyFilter keys, KeyMap map, OwnKeys own) {
        this(databases, keys, map, own, null, null);
    }

    /** The same selection without these keys of the source. It cannot be stored in a target. */
    public Selection sparing(Predicate<DatabaseKey> atSource) {
        return new Selection(databases, keys, map, own, atSource, share);
    }

    /** The same selection, in those of its slots that are among these. The target does not store that. */
    public Selection inSlots(BitSet atSource) {
        BitSet both = slots();
        both.and(atSource);
        return new Selection(databases, keys, map, own, spared, both.cardinality() == KeySlot.COUNT ? null : both);
    }

    /** The slots of the source whose keys it may take, as a new set. */
    public BitSet slots() {
        return share == null ? SlotSets.all() : (BitSet) share.clone();
    }

    public boolean hasSourceSlot(int slot) {
        return share == null || share.get(slot);
    }

    /** The same selection, whose keys may get private names at the target. */
    public Selection with(Staging staging) {
        return new Selection(databases, keys, map.with(staging), own, spared, share);
    }

    public boolean isAll() {
        return share == null && isAllInItsSlots();
    }

    private boolean isAllInItsSlots() {
        return databases.isEmpty() && keys.isAll() && spared == null && map.isNone();
    }

    /** Whether it takes every key of the databases that it takes. */
    boolean hasWholeDatabases() {
        return keys.isAll() && spared == null && share == null;
    }

    public boolean hasDatabase(int database) {
        return map.isNone()
                ? hasSourceDatabase(database)
                : database != NO_DATABASE && !sourceDatabases(database).isEmpty();
    }

    public boolean takes(int database, byte[] key) {
        return matches(database, key)
                && (share == null || share.get(sourceSlot(key)))
                && (spared == null
                        || atSource(DatabaseKey.of(database, key)).stream().noneMatch(spared));
    }

    private boolean matches(int database, byte[] key) {
        if (map.isNone()) {
            return hasDatabase(database) && matchesPatterns(key);
        }
        byte[] name = map.sourceName(key);
        return name != null && hasDatabase(database) && takesName(name) && !OwnKeys.has(ByteBuffer.wrap(key));
    }

    /** A named copy that shares a database skips the {@link OwnKeys} in its source: another copy may use the same names. */
    private boolean matchesPatterns(byte[] key) {
        return (own.isNamed() && !keys.isAll()) ? keys.takes(key) : keys.matchesRealName(key);
    }

    /** Whether a key is selected, and is none of the copy's own. */
    public boolean copies(DatabaseKey key) {
        return takes(key.database(), key.bytes()) && !key.isOwn();
    }

    /** Whether the key at this place is selected. */
    public boolean takes(int database, CommandWords words, int place) {
        if (keys.isAll() && spared == null && map.isNone()) {
            return hasDatabase(database) && (share == null || share.get(words.slot(place)));
        }
        return takes(database, words.bytes(place));
    }

    /** The same keys, under the source's databases and names. */
    public Selection atSource() {
        return new Selection(databases, keys, KeyMap.NONE, OwnKeys.UNNAMED, null, share);
    }

    public boolean hasSourceDatabase(int database) {
        return databases.isEmpty() || databases.contains(database);
    }

    public boolean takesAtSource(DatabaseKey key) {
        return hasSourceDatabase(key.database())
                && (share == null || share.get(KeySlot.of(key.bytes())))
                && (spared == null || !spared.test(key))
                && (map.isNone() ? matchesPatterns(key.bytes()) && !key.isOwn() : takesName(key.bytes()));
    }

    private boolean takesName(byte[] atSource) {
        return keys.takes(atSource) || map.staging().carries(atSource);
    }

    List<Integer> sourceDatabases(int target) {
        return map.sourceDatabases(target).stream()
                .filter(this::hasSourceDatabase)
                .toList();
    }

    /** The other selected databases of the source that become the same one as this database of the source. */
    public List<Integer> mergedWith(int source) {
        return map.isNone() || !hasSourceDatabase(source)
                ? List.of()
                : sourceDatabases(map.database(source)).stream()
                        .filter(other -> other != source)
                        .toList();
    }

    /** Whether several selected databases become one. */
    public boolean merges() {
        return map.mappedDatabases().stream()
                .anyMatch(source -> !mergedWith(source).isEmpty());
    }

    /** The target's database for one of the source; for one that is not selected, a number that {@link #hasDatabase} refuses. */
    public int databaseAtTarget(int source) {
        return map.isNone() || hasSourceDatabase(source) ? map.database(source) : NO_DATABASE;
    }

    /**
     * What a key of the source becomes; if it is not selected, a key that {@link #takes} refuses.
     *
     * @throws OperatorNeededException if another key may get the same name
     */
    public DatabaseKey atTarget(DatabaseKey source) {
        if (map.isNone()) {
            return source;
        }
        int database = databaseAtTarget(source.database());
        return DatabaseKey.of(database, database == NO_DATABASE ? NO_NAME : nameAtTarget(source.bytes()));
    }

    /** As {@link #atTarget}, in a selected database. */
    public byte[] nameAtTarget(byte[] name) {
        if (map.isNone()) {
            return name;
        }
        if (!takesName(name)) {
            return NO_NAME;
        }
        String conflict = map.conflict(name);
        if (conflict != null) {
            throw new OperatorNeededException("The copy stops, because " + conflict + ". " + KeyMap.ADVICE);
        }
        return map.name(name);
    }

    /** The keys of the source that would become this selected key. There are several only if databases become one. */
    public List<DatabaseKey> atSource(DatabaseKey target) {
        return map.isNone()
                ? List.of(target)
                : sourceDatabases(target.database()).stream()
                        .map(database ->
                                DatabaseKey.of(database, Objects.requireNonNull(map.sourceName(target.bytes()))))
                        .toList();
    }

    /** The slot that a selected key has at the source. */
    public int sourceSlot(byte[] target) {
        return KeySlot.of(map.renames() ? Objects.requireNonNull(map.sourceName(target)) : target);
    }

    /** Whether both may select the same key. May return true although they do not. */
    public boolean mayShareKeys(Selection other) {
        if (!map.isNone() || !other.map.isNone()) {
            return true;
        }
        if (!databases.isEmpty() && !other.databases.isEmpty() && Collections.disjoint(databases, other.databases)) {
            return false;
        }
        for (Glob one : keys.include().isEmpty() ? EVERY : keys.include()) {
            for (Glob two : other.keys.include().isEmpty() ? EVERY : other.keys.include()) {
                if (one.mayOverlap(two) && !isLeftOut(one, other) && !isLeftOut(two, this)) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Whether this is the other selection, with the same or more exclude patterns. */
    public boolean onlyExcludesMoreThan(Selection other) {
        return databases.equals(other.databases)
                && map.equals(other.map)
                && texts(keys.include()).equals(texts(other.keys.include()))
                && texts(keys.exclude()).containsAll(texts(other.keys.exclude()));
    }

    private static Set<String> texts(List<Glob> patterns) {
        return patterns.stream().map(Selection::text).collect(Collectors.toSet());
    }

    private static boolean isLeftOut(Glob pattern, Selection by) {
        return by.keys.exclude().stream().anyMatch(excluded -> excluded.covers(pattern));
    }

    /**
     * Reads what {@link #toString()} wrote.
     *
     * @throws IllegalArgumentException if it is something else
     */
    public static Selection parse(String text) {
        if (text.equals(ALL.toString())) {
            return ALL;
        }
        Set<Integer> databases = new TreeSet<>();
        List<Glob> include = new ArrayList<>();
        List<Glob> exclude = new ArrayList<>();
        KeyMap map = KeyMap.NONE;
        for (String part : text.split(" ", -1)) {
            String[] words = part.split("=", 2);
            for (String word : words.length == 2 ? words[1].split(",", -1) : new String[0]) {
                switch (words[0]) {
                    case "databases" -> {
                        if (!word.equals("all")) {
                            databases.add(Integer.valueOf(word));
                        }
                    }
                    case "include" -> include.add(glob(word));
                    case "exclude" -> exclude.add(glob(word));
                    case "map-database" ->
                        map = map.withDatabase(
                                Integer.parseInt(word.split("=", -1)[0]), Integer.parseInt(word.split("=", -1)[1]));
                    case "map-prefix" -> map = map.withPrefix(word.split("=", -1)[0], word.split("=", -1)[1]);
                    default -> throw new IllegalArgumentException("'" + text + "' is no selection of keys");
                }
            }
        }
        return new Selection(databases, new KeyFilter(include, exclude), map, OwnKeys.UNNAMED);
    }

    /** The opposite of {@link #text}. */
    private static Glob glob(String text) {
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

    /** Differs whenever the selection does, so the target stores it. Messages show it too. */
    @Override
    public String toString() {
        return isAllInItsSlots()
                ? "everything"
                : ("databases="
                        + (databases.isEmpty()
                                ? "all"
                                : new TreeSet<>(databases)
                                        .stream().map(String::valueOf).collect(Collectors.joining(",")))
                        + patterns(" include=", keys.include())
                        + patterns(" exclude=", keys.exclude()) + map);
    }

    private static String patterns(String name, List<Glob> patterns) {
        return patterns.isEmpty()
                ? ""
                : patterns.stream().map(Selection::text).sorted().distinct().collect(Collectors.joining(",", name, ""));
    }

    /** Writes separators, quotes and unprintable bytes as {@code %HH}. */
    private static String text(Glob pattern) {
        StringBuilder text = new StringBuilder();
        for (byte letter : pattern.bytes()) {
            if (letter > ' ' && letter < 0x7f && ",%'\"".indexOf(letter) < 0) {
                text.append(new String(new byte[] {letter}, StandardCharsets.US_ASCII));
            } else {
                text.append(String.format("%%%02x", letter & 0xff));
            }
        }
        return text.toString();
    }
}
