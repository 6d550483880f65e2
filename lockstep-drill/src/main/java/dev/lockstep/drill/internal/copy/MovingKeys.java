package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.PromotionResult;
import dev.lockstep.topology.SlotRange;
import io.lettuce.core.RedisClient;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The keys in the slots that a copy drill moves before it promotes the target, and every value that each has had. Most of them are never
 * written again. The others are lists that grow, and are deleted and created again.
 */
final class MovingKeys {

    private static final int RESTING_PER_SLOT = 20;
    private static final int BUSY_PER_SLOT = 4;
    private static final List<String> RESTING_VALUE = List.of("resting");

    /** @param acknowledgedMillis {@code Long.MAX_VALUE} if the write may or may not have run */
    private record Version(List<String> elements, long acknowledgedMillis) {}

    private final List<Integer> slots;
    private final Map<String, List<Version>> versionsByKey = new TreeMap<>();
    private final Set<String> seenMissing = new ConcurrentSkipListSet<>();
    private final AtomicLong readCount = new AtomicLong();
    private final Map<Integer, Integer> tagsBySlot = new HashMap<>();
    private long writeCount;

    MovingKeys(List<Integer> slots) {
        this.slots = slots;
        for (int tag = 0; !tagsBySlot.keySet().containsAll(slots); tag++) {
            tagsBySlot.putIfAbsent(SlotHash.getSlot(Integer.toString(tag)), tag);
        }
    }

    private String key(int slot, String kind, int index) {
        return "{" + tagsBySlot.get(slot) + "}moving:" + kind + ":" + index;
    }

    private List<String> restingKeys(int slot) {
        return IntStream.range(0, RESTING_PER_SLOT)
                .mapToObj(index -> key(slot, "resting", index))
                .toList();
    }

    void fill(RedisCommands<String, String> source) {
        for (int slot : slots) {
            source.eval(
                    "for _, key in ipairs(KEYS) do redis.call('RPUSH', key, ARGV[1]) end",
                    ScriptOutputType.VALUE,
                    restingKeys(slot).toArray(String[]::new),
                    RESTING_VALUE.getFirst());
            restingKeys(slot).forEach(key -> versionsByKey.put(key, List.of(new Version(RESTING_VALUE, 0))));
            for (int index = 0; index < BUSY_PER_SLOT; index++) {
                versionsByKey.put(key(slot, "busy", index), new ArrayList<>(List.of(new Version(List.of(), 0))));
            }
        }
    }

    /**
     * Makes one write, most often to the slot that is moving or to the next. Only one thread may call it.
     *
     * @throws io.lettuce.core.RedisException if its outcome is unknown, after which no further write may follow
     */
    void write(
            RedisCommands<String, String> source,
            int movedSlots,
            SplittableRandom random,
            LongSupplier wallClockMillis) {
        int index = random.nextInt(4) == 0 ? random.nextInt(slots.size()) : movedSlots + random.nextInt(2);
        String key = key(slots.get(index % slots.size()), "busy", random.nextInt(BUSY_PER_SLOT));
        List<Version> versions = Objects.requireNonNull(versionsByKey.get(key));
        List<String> elements = new ArrayList<>();
        if (random.nextInt(3) > 0) {
            elements.addAll(versions.getLast().elements());
            elements.add(Long.toString(++writeCount));
        }
        versions.add(new Version(elements, Long.MAX_VALUE));
        if (elements.isEmpty()) {
            source.del(key);
        } else {
            source.rpush(key, elements.getLast());
        }
        versions.set(versions.size() - 1, new Version(elements, wallClockMillis.getAsLong()));
    }

    /** Whether the target has all keys that {@link #fill} has written. */
    boolean areCopied(CopySide target) {
        return slots.stream().allMatch(slot -> countResting(target, slot) == RESTING_PER_SLOT);
    }

    private long countResting(CopySide target, int slot) {
        String[] command =
                Stream.concat(Stream.of("EXISTS"), restingKeys(slot).stream()).toArray(String[]::new);
        return (Long) Objects.requireNonNull(target.deployment().primary(slot).command(command));
    }

    /** Looks for the resting keys of the last few slots that have moved, and of the one that is moving. */
    void observe(CopySide target, int movedSlots, SplittableRandom random) {
        int slot = slots.get(Math.clamp(movedSlots - random.nextInt(8), 0, slots.size() - 1));
        long count = countResting(target, slot);
        readCount.addAndGet(RESTING_PER_SLOT);
        if (count != RESTING_PER_SLOT) {
            seenMissing.add("slot " + slot + " had " + count + " of its " + RESTING_PER_SLOT + " unchanged keys");
        }
    }

    CopyResult.Judged observations() {
        return CopyChecks.finding("slots that lacked keys while they moved", readCount.get(), List.copyOf(seenMissing));
    }

    /** Each key must have the value that it had at the reported time of its slot, or a later one. */
    CopyResult.Judged check(CopySide target, PromotionResult promotion) {
        RedisClient client = RedisClient.create();
        try {
            Map<LocalServer, RedisCommands<String, String>> connections = new HashMap<>();
            Map<Integer, RedisCommands<String, String>> owners = new HashMap<>();
            for (int slot : slots) {
                RedisCommands<String, String> owner = connections.computeIfAbsent(
                        target.deployment().primary(slot),
                        node -> KeyspaceReader.connect(client, node, 0).sync());
                owners.put(slot, owner);
            }
            return check(owners, promotion);
        } finally {
            client.shutdown(Duration.ZERO, Duration.ofSeconds(1));
        }
    }

    private CopyResult.Judged check(Map<Integer, RedisCommands<String, String>> owners, PromotionResult promotion) {
        List<String> wrong = new ArrayList<>();
        versionsByKey.forEach((key, versions) -> {
            int slot = SlotHash.getSlot(key);
            long promisedMillis = promisedMillis(promotion, slot);
            int first = 0;
            while (first + 1 < versions.size() && versions.get(first + 1).acknowledgedMillis() < promisedMillis) {
                first++;
            }
            List<String> found = Objects.requireNonNull(owners.get(slot)).lrange(key, 0, -1);
            if (versions.stream()
                    .skip(first)
                    .noneMatch(version -> version.elements().equals(found))) {
                wrong.add(key + " is " + found + ", but was "
                        + versions.get(first).elements() + " at the reported time "
                        + Instant.ofEpochMilli(promisedMillis));
            }
        });
        return CopyChecks.finding("keys that lack a write from before the reported time", versionsByKey.size(), wrong);
    }

    /** Two shards list a slot just after its move, and then both times must hold. */
    private static long promisedMillis(PromotionResult promotion, int slot) {
        return promotion.shards().stream()
                .filter(shard -> SlotRange.toSet(shard.slots()).get(slot))
                .flatMap(shard -> Stream.ofNullable(shard.syncedUntil()))
                .mapToLong(Instant::toEpochMilli)
                .max()
                .orElse(0);
    }
}
