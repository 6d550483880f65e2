package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.ToIntFunction;

/**
 * Records which keys an AOF derives from which others. For example, after {@code RENAME a b}, restoring {@code b} requires replaying the
 * commands on {@code a} too. Not thread-safe.
 *
 * <p>A load may replay only some keys, and may spread them over several passes through the files to save memory. A key's <em>rank</em> is
 * the number that selects its pass. A key must be replayed in the same pass as its inputs, so this class gives them the same rank.
 */
final class KeyDependencyGraph {
    /* The graph has a memory limit. Once it is reached, both keys of each further dependency get rank 0, so that the first pass replays
     * them. A new key then gets only a throwaway node, and its hash is set in "overflowed", which also means rank 0. */

    /** The rank of a key that is not replayed. */
    static final int SKIPPED = Integer.MAX_VALUE;

    private static final int OVERFLOW_BITS = 1 << 23;
    private static final int BYTES_PER_KEY = 200;
    private static final int BYTES_PER_LINK = 48;

    /**
     * A key. {@code inputs} are the keys that it is derived from. {@code parent} forms a union-find structure of the keys that must be
     * replayed together, whose root holds their rank.
     */
    private static final class Node {
        Set<Node> inputs = Set.of();
        Node parent = this;
        int rank = SKIPPED;

        void addInput(Node input) {
            if (inputs.isEmpty()) {
                inputs = Set.of(input); // most keys have only one
            } else {
                inputs = inputs.size() == 1 ? new HashSet<>(inputs) : inputs;
                inputs.add(input);
            }
        }

        Node root() {
            Node node = this;
            while (node.parent != node) {
                node.parent = node.parent.parent;
                node = node.parent;
            }
            return node;
        }
    }

    private final Map<DatabaseKey, Node> nodes = new HashMap<>();
    private final BitSet overflowed = new BitSet();
    private long remainingBytes;

    KeyDependencyGraph(long maxHeapBytes) {
        this.remainingBytes = maxHeapBytes;
    }

    void addDependency(DatabaseKey output, DatabaseKey input) {
        Node outputNode = getOrCreateNode(output);
        Node inputNode = getOrCreateNode(input);
        if (outputNode.inputs.contains(inputNode)) {
            return;
        }
        if (isComplete()) {
            remainingBytes -= BYTES_PER_LINK;
            outputNode.addInput(inputNode);
        } else {
            outputNode.rank = 0;
            inputNode.rank = 0;
        }
    }

    /** Whether the memory limit has not been reached, so that the graph has every dependency. */
    boolean isComplete() {
        return remainingBytes > 0;
    }

    private Node getOrCreateNode(DatabaseKey key) {
        Node node = nodes.get(key);
        if (node == null) {
            node = new Node();
            if (isComplete()) {
                remainingBytes -= BYTES_PER_KEY + key.name().remaining();
                nodes.put(key, node);
            } else {
                overflowed.set(bitOf(key));
            }
        }
        return node;
    }

    private static int bitOf(DatabaseKey key) {
        return key.hashCode() & (OVERFLOW_BITS - 1);
    }

    /**
     * Gives each replayed key and all its inputs the lowest rank among them. Call it after the last {@code addDependency}.
     *
     * @param ownRank the rank that a key would have without dependencies; {@code SKIPPED} if the key itself is not wanted
     */
    void assignRanks(ToIntFunction<DatabaseKey> ownRank) {
        ArrayDeque<Node> pending = new ArrayDeque<>();
        nodes.forEach((key, node) -> {
            node.rank = Math.min(node.rank, ownRank.applyAsInt(key));
            if (node.rank != SKIPPED) {
                pending.add(node);
            }
        });
        // Walk from the replayed keys through their inputs, and unite their sets. A visited node loses its inputs.
        for (Node node = pending.poll(); node != null; node = pending.poll()) {
            for (Node input : node.inputs) {
                Node root = node.root();
                root.rank = Math.min(root.rank, input.root().rank);
                input.root().parent = root;
                pending.add(input);
            }
            node.inputs = Set.of();
        }
    }

    /** Returns the key's rank, or empty if the key is not part of any dependency. */
    OptionalInt rankOf(DatabaseKey key) {
        if (nodes.isEmpty() && isComplete()) {
            return OptionalInt.empty();
        }
        Node node = nodes.get(key);
        if (node != null) {
            return OptionalInt.of(node.root().rank);
        }
        return overflowed.get(bitOf(key)) ? OptionalInt.of(0) : OptionalInt.empty();
    }

    Set<DatabaseKey> keys() {
        return nodes.keySet();
    }
}
