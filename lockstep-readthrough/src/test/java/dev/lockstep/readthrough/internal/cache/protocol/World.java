package dev.lockstep.readthrough.internal.cache.protocol;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One state of a database, of Redis, and of those who read and write.
 *
 * <p>One commit changes all keys, so that a value is the number of the commit that it shows. Numbers of the gate count its changes.
 * Ids and names are small letters, and nothing else is.
 *
 * @param committed the newest commit
 * @param shards one, or two
 * @param failovers how many may still happen
 * @param owner the shard that has the slot of {@link #KEY}
 * @param moves how often that slot may still begin to move
 * @param gates in which somebody still believes, the oldest first; the last one is in the database
 * @param version how often the gate has changed
 * @param readers that have found no value; the order does not matter
 * @param writers whose transactions have not ended; the order does not matter
 */
record World(
        int committed,
        List<Shard> shards,
        int failovers,
        int owner,
        boolean moving,
        int moves,
        List<GateState> gates,
        int version,
        List<Reader> readers,
        List<Writer> writers) {

    /** What is in a node, each in a slot of its own: a key, another one, and the name of their cache. */
    static final int KEY = 0;

    static final int OTHER = 1;
    static final int CACHE = 2;

    /**
     * A shard.
     *
     * @param behind where the replica that will take over has stopped; null if it keeps up
     * @param deposed a former primary that lives on behind a partition
     * @param near what a near cache has of it; null if there is none
     */
    record Shard(
            Node primary,
            @Nullable Node behind,
            @Nullable Node deposed,
            @Nullable Node near) {

        List<Node> nodes() {
            return Stream.of(primary, behind, deposed, near)
                    .filter(Objects::nonNull)
                    .toList();
        }
    }

    /**
     * The data of a node.
     *
     * @param planned the history that this one continues after a planned switchover; null after a failover
     * @param texts empty where there is none
     */
    record Node(String replicationId, @Nullable String planned, List<String> texts) {

        Node with(int cell, String text) {
            return new Node(replicationId, planned, replaced(texts, cell, text));
        }
    }

    /**
     * A reader. One that was shown a value may refresh it.
     *
     * @param key the first half of the answer to {@link ReadState.Step#GET_OR_CLAIM}; or null
     * @param cache the other half; or null
     * @param began the newest commit when it did
     * @param asked whether it has asked for the locks at a wrong time
     */
    record Reader(
            ReadState reading,
            @Nullable EntryReply key,
            @Nullable EntryReply cache,
            int began,
            boolean asked) {

        Reader with(ReadState next) {
            return new Reader(next, null, null, began, asked);
        }

        Reader with(ReadState same, @Nullable EntryReply atKey, @Nullable EntryReply atCache) {
            return same == reading && atKey == key && atCache == cache
                    ? this
                    : new Reader(same, atKey, atCache, began, asked);
        }

        Reader asks() {
            return new Reader(reading, key, cache, began, true);
        }
    }

    /**
     * A transaction that has changed its rows.
     *
     * @param clears whether it clears the whole cache
     * @param locks whether it has its lock
     * @param histories a part of the answer to {@link InvalidationState.Step#DELETE}; empty for a primary that cannot be reached
     * @param gate the rest of that answer; or null
     * @param nears the shards of which near caches may still have what it has deleted
     */
    record Writer(
            InvalidationState writing,
            boolean clears,
            boolean locks,
            Map<Integer, String> histories,
            @Nullable GateState gate,
            Set<Integer> nears) {

        Writer with(InvalidationState next) {
            return new Writer(next, clears, locks, Map.of(), null, nears);
        }

        Writer locked() {
            return new Writer(writing, clears, true, histories, gate, nears);
        }

        Writer with(Set<Integer> others) {
            return new Writer(writing, clears, locks, histories, gate, Set.copyOf(others));
        }
    }

    GateState gate() {
        return gates.get(gates.size() - 1);
    }

    Node primary(int shard) {
        return shards.get(shard).primary();
    }

    /** The version of the oldest gate in which somebody believes. */
    int oldestBelieved() {
        return version - gates.size() + 1;
    }

    World with(Shard shard, int i) {
        return new World(
                committed,
                replaced(shards, i, shard),
                failovers,
                owner,
                moving,
                moves,
                gates,
                version,
                readers,
                writers);
    }

    World afterFailover(Shard shard, int i) {
        World after = with(shard, i);
        return new World(
                committed, after.shards, failovers - 1, owner, moving, moves, gates, version, readers, writers);
    }

    /** Whether some replica has stopped. One at a time is enough: it stops when that matters. */
    boolean hasReplicaBehind() {
        return shards.stream().anyMatch(shard -> shard.behind() != null);
    }

    World withOwner(int shard, boolean isMoving, int movesLeft) {
        return new World(committed, shards, failovers, shard, isMoving, movesLeft, gates, version, readers, writers);
    }

    World withGate(GateState next) {
        List<GateState> believed = new ArrayList<>(gates);
        believed.add(next);
        return new World(
                committed,
                shards,
                failovers,
                owner,
                moving,
                moves,
                List.copyOf(believed),
                version + 1,
                readers,
                writers);
    }

    World withoutOldestGate() {
        List<GateState> believed = List.copyOf(gates.subList(1, gates.size()));
        return new World(committed, shards, failovers, owner, moving, moves, believed, version, readers, writers);
    }

    World withReaders(List<Reader> next) {
        return new World(committed, shards, failovers, owner, moving, moves, gates, version, next, writers);
    }

    World withWriters(List<Writer> next) {
        return new World(committed, shards, failovers, owner, moving, moves, gates, version, readers, next);
    }

    /** A transaction has ended, with a commit or without. */
    World ended(int writer, boolean commits) {
        List<Writer> next = without(writers, writer);
        int newest = committed + (commits ? 1 : 0);
        return new World(newest, shards, failovers, owner, moving, moves, gates, version, readers, next);
    }

    /** A commit of which nobody tells the cache. */
    World withSilentCommit() {
        return new World(committed + 1, shards, failovers, owner, moving, moves, gates, version, readers, writers);
    }

    static <T> List<T> replaced(List<T> list, int i, T element) {
        List<T> result = new ArrayList<>(list);
        result.set(i, element);
        return List.copyOf(result);
    }

    static <T> List<T> without(List<T> list, int i) {
        List<T> result = new ArrayList<>(list);
        result.remove(i);
        return List.copyOf(result);
    }

    static <T> List<T> with(List<T> list, T element) {
        List<T> result = new ArrayList<>(list);
        result.add(element);
        return List.copyOf(result);
    }

    /** A letter that is nowhere yet. */
    String unusedLetter() {
        int[] used = new int[1];
        renamed(letter -> {
            used[0] |= 1 << letter - 'a';
            return letter;
        });
        return String.valueOf((char) ('a' + Integer.numberOfTrailingZeros(~used[0])));
    }

    /**
     * The same world without what makes no difference.
     *
     * <p>Readers and writers are in a fixed order, and called by the first letters of the alphabet. A number in which nobody
     * believes any more never counts again, nor does the name of a cache that is nowhere: what bears one is as void as any other
     * text, and a reader with such a number can only write void texts. A claim of nobody who is still there is as good as any
     * other, and a mark of nobody is as good as none.
     */
    World canonical() {
        World world = this;
        for (int i = readers.size() - 1; i >= 0; i--) {
            if (!isBelieved(KEY, readers.get(i).reading().keyEpoch().epochId())) {
                world = world.withReaders(without(world.readers, i));
            }
        }
        return world.voided().sorted();
    }

    private boolean isBelieved(int cell, String number) {
        for (GateState gate : gates) {
            if (gate.epochAt(cell).epochId().equals(number)) {
                return true;
            }
        }
        return false;
    }

    private World voided() {
        int names = 1 << 'G' - 'A'; // the name that is always there
        for (Shard shard : shards) {
            for (Node node : shard.nodes()) {
                names |= letters(node.texts().get(CACHE));
            }
        }
        for (Reader reader : readers) {
            names |= letters(reader.reading().readId())
                    | letters(reader.reading().generationEntry());
            names |= reader.cache() == null ? 0 : letters(reader.cache().text());
        }
        int alive = names;
        return changed((text, cell) -> {
            int colon = text.indexOf(':');
            if (colon < 0) {
                return text;
            }
            boolean counts = isBelieved(cell, text.substring(1, colon))
                    && (text.charAt(0) != 'V' || (alive & letters(text)) != 0);
            if (!counts) {
                return "?";
            }
            int mark = text.indexOf('@');
            if (mark >= 0) {
                int value = text.indexOf('=');
                return isOrphan(text.substring(mark, value)) ? text.substring(0, mark) + text.substring(value) : text;
            }
            return text.charAt(0) == 'C' && isOrphan(text) ? text.substring(0, colon + 1) + "Z" : text;
        });
    }

    private static int letters(@Nullable String text) {
        int colon = text == null ? -1 : text.indexOf(':');
        return text == null || text.length() <= colon + 1 ? 0 : 1 << (text.charAt(colon + 1) & 31) - 1;
    }

    private boolean isOrphan(String claim) {
        for (Reader reader : readers) {
            if (claim.endsWith(reader.reading().readId())) {
                return false;
            }
        }
        return true;
    }

    /** The same with readers and writers in a fixed order, and called by the first letters of the alphabet. */
    World sorted() {
        World world = this;
        if (readers.size() > 1) {
            List<Reader> sorted = new ArrayList<>(readers);
            sorted.sort(Comparator.comparingInt(this::kind));
            world = world.withReaders(List.copyOf(sorted));
        }
        if (writers.size() > 1) {
            List<Writer> sorted = new ArrayList<>(writers);
            sorted.sort(Comparator.comparingInt(Writer::hashCode));
            world = world.withWriters(List.copyOf(sorted));
        }
        return world.withFirstLetters();
    }

    /** The same for readers that differ only in their names. */
    private int kind(Reader reader) {
        Naming nameless = letter -> 'a';
        int hash = changed(withOtherId(reader, nameless), (text, cell) -> renamed(text, nameless))
                .hashCode();
        for (Shard shard : shards) {
            String text = shard.primary().texts().get(KEY);
            hash = 31 * hash + (text.contains(":" + reader.reading().readId()) ? 1 : 0);
        }
        return hash;
    }

    private World withFirstLetters() {
        char[] names = new char[26];
        char[] next = {'a'};
        return renamed(letter -> {
            if (names[letter - 'a'] == 0) {
                names[letter - 'a'] = next[0]++;
            }
            return names[letter - 'a'];
        });
    }

    private interface Naming {
        char of(char letter);
    }

    private interface Change {
        String of(String text, int cell);
    }

    private World renamed(Naming naming) {
        World world = this;
        for (int i = 0; i < readers.size(); i++) {
            Reader same = withOtherId(readers.get(i), naming);
            if (same != readers.get(i)) {
                world = world.withReaders(replaced(world.readers, i, same));
            }
        }
        return world.changed((text, cell) -> renamed(text, naming));
    }

    private static Reader withOtherId(Reader reader, Naming naming) {
        ReadState old = reader.reading();
        String id = renamed(old.readId(), naming);
        if (id.equals(old.readId())) {
            return reader;
        }
        ReadState reading = new ReadState(
                old.nextStep(),
                old.keyEpoch(),
                old.generationEpoch(),
                id,
                old.keyEntry(),
                old.generationEntry(),
                old.payload(),
                GenerationPolicy.LONG_LIVED);
        return reader.with(reading, reader.key(), reader.cache());
    }

    private static String renamed(String text, Naming naming) {
        String result = text;
        for (int i = 0; i < text.length(); i++) {
            char letter = text.charAt(i);
            if (letter >= 'a' && letter <= 'z') {
                char other = naming.of(letter);
                if (other != letter) {
                    result = result.substring(0, i) + other + text.substring(i + 1);
                }
            }
        }
        return result;
    }

    /** Changes all texts, wherever they are. */
    private World changed(Change change) {
        World world = this;
        for (int i = 0; i < readers.size(); i++) {
            Reader same = changed(readers.get(i), change);
            if (same != readers.get(i)) {
                world = world.withReaders(replaced(world.readers, i, same));
            }
        }
        for (int i = 0; i < shards.size(); i++) {
            Shard shard = shards.get(i);
            Node primary = changed(shard.primary(), change);
            Node behind = changed(shard.behind(), change);
            Node deposed = changed(shard.deposed(), change);
            Node near = changed(shard.near(), change);
            if (primary != shard.primary()
                    || behind != shard.behind()
                    || deposed != shard.deposed()
                    || near != shard.near()) {
                world = world.with(new Shard(primary, behind, deposed, near), i);
            }
        }
        return world;
    }

    private static @Nullable Node changed(@Nullable Node node, Change change) {
        Node result = node;
        for (int i = 0; node != null && i < node.texts().size(); i++) {
            String text = node.texts().get(i);
            String same = text.isEmpty() ? text : change.of(text, i);
            if (!text.equals(same)) {
                result = result.with(i, same);
            }
        }
        return result;
    }

    private static Reader changed(Reader reader, Change change) {
        ReadState old = reader.reading();
        String atKey = old.keyEntry() == null ? null : change.of(old.keyEntry(), KEY);
        String atCache = old.generationEntry() == null ? null : change.of(old.generationEntry(), CACHE);
        EntryReply key = changed(reader.key(), change, KEY);
        EntryReply cache = changed(reader.cache(), change, CACHE);
        if (Objects.equals(atKey, old.keyEntry()) && Objects.equals(atCache, old.generationEntry())) {
            return key == reader.key() && cache == reader.cache() ? reader : reader.with(old, key, cache);
        }
        ReadState reading = new ReadState(
                old.nextStep(),
                old.keyEpoch(),
                old.generationEpoch(),
                old.readId(),
                atKey,
                atCache,
                old.payload(),
                GenerationPolicy.LONG_LIVED);
        return reader.with(reading, key, cache);
    }

    private static @Nullable EntryReply changed(@Nullable EntryReply seen, Change change, int cell) {
        if (seen == null || seen.text() == null) {
            return seen;
        }
        String text = change.of(seen.text(), cell);
        return text.equals(seen.text()) ? seen : new EntryReply(text, seen.replicationId());
    }
}
