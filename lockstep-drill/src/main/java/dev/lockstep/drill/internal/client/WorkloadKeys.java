package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.internal.faults.SlotPlacement;
import io.lettuce.core.cluster.SlotHash;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The keys of one client's workload. Each writing thread has some registers, a counter and three lists. The names are chosen so that each
 * type is spread over all shards of a cluster.
 */
final class WorkloadKeys {
    static final int REGISTERS_PER_WRITER = 4;
    /** The slots are split into this many equal parts, and each type of key is spread evenly over them. */
    private static final int SLOT_RANGES = 3;

    private static final int KEYS_PER_WRITER = REGISTERS_PER_WRITER + 4;

    private final int writers;
    private final List<Key> keys = new ArrayList<>();

    WorkloadKeys(String client, int writers) {
        this.writers = writers;
        String prefix = "drill:" + client.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]+", "-") + ":";
        for (int writer = 0; writer < writers; writer++) {
            for (int i = 0; i < REGISTERS_PER_WRITER; i++) {
                add(prefix + writer + ":r" + i, Key.Type.REGISTER, writer);
            }
            add(prefix + writer + ":counter", Key.Type.COUNTER, writer);
            add(prefix + writer + ":list", Key.Type.LIST, writer);
            add(prefix + writer + ":durable", Key.Type.LIST, writer);
            add(prefix + writer + ":one", Key.Type.LIST, writer);
        }
    }

    private void add(String name, Key.Type type, int writer) {
        // Rotate through the slot ranges by writer, and by the key's index among its writer's keys.
        String keyName = nameInSlotRange(name, (writer + keys.size() % KEYS_PER_WRITER) % SLOT_RANGES);
        keys.add(new Key(keys.size(), keyName, type, writer, SlotHash.getSlot(keyName)));
    }

    /** Names that differ only in a digit get nearby slots. This adds a suffix that puts the name into the given slot range. */
    private static String nameInSlotRange(String name, int range) {
        String candidate = name;
        for (int i = 1; SlotHash.getSlot(candidate) * SLOT_RANGES / SlotPlacement.SLOTS != range; i++) {
            candidate = name + "." + i;
        }
        return candidate;
    }

    List<Key> keys() {
        return List.copyOf(keys);
    }

    int writers() {
        return writers;
    }

    Key register(int writer, int number) {
        return keys.get(writer * KEYS_PER_WRITER + number);
    }

    Key counter(int writer) {
        return keys.get(writer * KEYS_PER_WRITER + REGISTERS_PER_WRITER);
    }

    Key list(int writer) {
        return keys.get(writer * KEYS_PER_WRITER + REGISTERS_PER_WRITER + 1);
    }

    /** The list whose writer waits until all replicas hold each element. */
    Key durableList(int writer) {
        return keys.get(writer * KEYS_PER_WRITER + REGISTERS_PER_WRITER + 2);
    }

    /** The list whose writer waits until one replica holds each element. */
    Key oneReplicaList(int writer) {
        return keys.get(writer * KEYS_PER_WRITER + REGISTERS_PER_WRITER + 3);
    }

    /** What a register holds after its {@code sequence}th write. */
    static String formatValue(Key key, long sequence) {
        return key.writer() + ":" + key.id() + ":" + sequence;
    }

    /** The sequence of a value that was read from a register; 0 for none, {@link RecordedCall#FOREIGN} if the value is not this register's. */
    static long parseSequence(Key key, @Nullable String value) {
        if (value == null) {
            return 0;
        }
        String prefix = key.writer() + ":" + key.id() + ":";
        if (!value.startsWith(prefix)) {
            return RecordedCall.FOREIGN;
        }
        return parseNumber(value.substring(prefix.length()));
    }

    /** A positive number; {@link RecordedCall#FOREIGN} if the text is not one. */
    static long parseNumber(String text) {
        try {
            long number = Long.parseLong(text);
            return number > 0 ? number : RecordedCall.FOREIGN;
        } catch (NumberFormatException _) {
            return RecordedCall.FOREIGN;
        }
    }
}
