package dev.lockstep.client.internal.path;

import dev.lockstep.client.RefusedException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Join;
import dev.lockstep.client.internal.call.Part;
import dev.lockstep.client.internal.call.SplitCommand;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.ConditionalWrites;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.route.Routes;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Routes a command in a Redis Cluster by its keys: to one slot, in parts to several, or without keys to one shard or to all. */
public final class SlotPath {

    private static final int KEYS_NAMED = 5;

    private final Routes routes;
    private final CommandPath path;

    SlotPath(Routes routes, CommandPath path) {
        this.routes = routes;
        this.path = path;
    }

    /** @throws RefusedException if the keys belong to several slots and the command cannot be split */
    void dispatch(RedisCommand<?, ?, ?> command, Request request, CommandTraits traits) {
        KeySpec spec = KeySpec.of(command.getType());
        if (spec == KeySpec.FIRST) {
            path.submit(path.call(command, request, traits, request.firstSlot()), null);
            return;
        }
        List<ByteBuffer> arguments = request.arguments();
        List<Integer> places = spec.places(arguments);
        if (places.isEmpty()) {
            withoutKeys(command, request, traits, arguments);
            return;
        }
        Map<Integer, List<Integer>> bySlot = bySlot(arguments, places);
        if (bySlot.size() == 1) {
            int slot = bySlot.keySet().iterator().next();
            CommandTraits exact =
                    places.equals(List.of(0)) && Join.overKeys(command.getType()) != null ? traits.ofOneKey() : traits;
            path.submit(path.call(command, request, exact, slot), null);
        } else if (ConditionalWrites.isConditionalOnAllKeys(command.getType(), request)) {
            throw crossSlot(command.getType(), bySlot.keySet());
        } else {
            overSlots(command, traits, arguments, places, bySlot);
        }
    }

    /** The indexes of each slot's keys among all keys. The slots are in the order of their first keys. */
    private static Map<Integer, List<Integer>> bySlot(List<ByteBuffer> arguments, List<Integer> places) {
        Map<Integer, List<Integer>> bySlot = new LinkedHashMap<>();
        for (int key = 0; key < places.size(); key++) {
            int slot = KeySlot.of(arguments.get(places.get(key)));
            bySlot.computeIfAbsent(slot, s -> new ArrayList<>()).add(key);
        }
        return bySlot;
    }

    /** Sends one part for each slot, with that slot's keys and their values. */
    private void overSlots(
            RedisCommand<?, ?, ?> command,
            CommandTraits traits,
            List<ByteBuffer> arguments,
            List<Integer> places,
            Map<Integer, List<Integer>> bySlot) {
        Join join = Join.overKeys(command.getType());
        if (join == null) {
            throw crossSlot(command.getType(), bySlot.keySet());
        }
        KeySpec spec = KeySpec.of(command.getType());
        if (places.get(places.size() - 1) + spec.argumentsPerKey() > arguments.size()) {
            throw new RefusedException(command.getType() + " was not sent: its last key has no value");
        }
        SplitCommand whole = new SplitCommand(command, join);
        List<Call> calls = new ArrayList<>();
        bySlot.forEach((slot, keys) -> {
            Request request = Request.of(command.getType(), spec.select(arguments, places, keys));
            Part part = new Part(command.getType(), request, keys, () -> about(arguments, places, keys), whole);
            whole.add(part);
            calls.add(path.call(
                    part, request, keys.size() == 1 && places.get(0) == 0 ? traits.ofOneKey() : traits, slot));
        });
        calls.forEach(call -> path.submit(call, null));
    }

    /** The slots of a command's keys. */
    public static Set<Integer> slots(ProtocolKeyword type, Request request) {
        List<ByteBuffer> arguments = request.arguments();
        Set<Integer> slots = new LinkedHashSet<>();
        for (int place : KeySpec.of(type).places(arguments)) {
            slots.add(KeySlot.of(arguments.get(place)));
        }
        return slots;
    }

    public static RefusedException crossSlot(ProtocolKeyword type, Iterable<Integer> slots) {
        List<Integer> some = new ArrayList<>();
        slots.forEach(some::add);
        return RefusedException.acrossSlots(type + " was not sent: its keys belong to different slots ("
                + some.stream().limit(KEYS_NAMED).map(String::valueOf).collect(Collectors.joining(", "))
                + (some.size() > KEYS_NAMED ? ", …" : "")
                + "), and a Redis Cluster executes it only on keys of one slot. Give the keys a common hash tag, such as"
                + " {user1}:cart and {user1}:orders");
    }

    private static String about(List<ByteBuffer> arguments, List<Integer> places, List<Integer> keys) {
        return keys.stream()
                        .limit(KEYS_NAMED)
                        .map(key -> text(arguments.get(places.get(key))))
                        .collect(Collectors.joining(", "))
                + (keys.size() > KEYS_NAMED ? ", …" : "");
    }

    private static String text(ByteBuffer bytes) {
        return StandardCharsets.UTF_8.decode(bytes.duplicate()).toString();
    }

    private void withoutKeys(
            RedisCommand<?, ?, ?> command, Request request, CommandTraits traits, List<ByteBuffer> arguments) {
        Join join = Join.overShards(command.getType(), arguments);
        if (command.getType() == CommandType.SCAN && !arguments.isEmpty()) {
            ShardScan scan = ShardScan.at(text(arguments.get(0)), routes.allFor("SCAN"));
            Request step = scan.request(arguments);
            SplitCommand whole = new SplitCommand(command, (parts, target) -> scan.play(parts.get(0), target));
            Part part = new Part(CommandType.SCAN, step, List.of(), scan::about, whole);
            whole.add(part);
            path.submit(path.call(part, step, traits, -1), scan.shard());
        } else if (!arguments.isEmpty() && CommandNames.of(command.getType()).equals("PUBLISH")) {
            // The cluster bus keeps messages in order only if they come from one node.
            path.submit(path.call(command, request, traits, -1), routes.any(KeySlot.of(arguments.get(0))));
        } else if (join == null) {
            path.submit(path.call(command, request, traits, namedSlot(command.getType(), arguments)), null);
        } else {
            overShards(command, request, traits, join);
        }
    }

    /** The slot whose keys a CLUSTER command asks for; -1 for any other command, and for a slot that the server will refuse. */
    private static int namedSlot(ProtocolKeyword type, List<ByteBuffer> arguments) {
        if (arguments.size() < 2
                || !CommandNames.of(type).equals("CLUSTER")
                || !text(arguments.get(0)).matches("(?i)(COUNT|GET)KEYSINSLOT")) {
            return -1;
        }
        String digits = text(arguments.get(1));
        int slot = digits.matches("[0-9]{1,5}") ? Integer.parseInt(digits) : -1;
        return slot < KeySlot.COUNT ? slot : -1;
    }

    private void overShards(RedisCommand<?, ?, ?> command, Request request, CommandTraits traits, Join join) {
        SplitCommand whole = new SplitCommand(command, join);
        List<ShardRoute> shards = routes.allFor(command.getType().toString());
        for (ShardRoute shard : shards) {
            whole.add(new Part(command.getType(), request, List.of(), () -> "shard " + shard.name(), whole));
        }
        List<Part> parts = List.copyOf(whole.parts());
        for (int i = 0; i < parts.size(); i++) {
            path.submit(path.call(parts.get(i), request, traits, -1), shards.get(i));
        }
    }
}
