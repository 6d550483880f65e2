package dev.lockstep.client.internal.path;

import dev.lockstep.client.RefusedException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CommandPart;
import dev.lockstep.client.internal.call.MergeStrategy;
import dev.lockstep.client.internal.call.SplitCommand;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.ConditionalWrites;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.route.RoutingTable;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Dispatches a command in a Redis Cluster by its keys: to one slot, split across several, or, without keys (slot -1), to one shard or to
 * all.
 */
public final class ClusterDispatcher {

    private static final int MAX_LISTED_IN_MESSAGE = 5;

    private final RoutingTable routes;
    private final CallDispatcher dispatcher;

    ClusterDispatcher(RoutingTable routes, CallDispatcher dispatcher) {
        this.routes = routes;
        this.dispatcher = dispatcher;
    }

    /** @throws RefusedException if the keys belong to several slots and the command cannot be split */
    void dispatch(RedisCommand<?, ?, ?> command, EncodedRequest request, CommandTraits traits) {
        KeySpec spec = KeySpec.of(command.getType());
        if (spec == KeySpec.FIRST) {
            // A null shard routes the call to the owner of its slot.
            dispatcher.submit(dispatcher.newCall(command, request, traits, request.firstSlot()), null);
            return;
        }
        List<ByteBuffer> arguments = request.arguments();
        List<Integer> keyPositions = spec.keyPositions(arguments);
        if (keyPositions.isEmpty()) {
            dispatchKeyless(command, request, traits, arguments);
            return;
        }
        Map<Integer, List<Integer>> bySlot = groupBySlot(arguments, keyPositions);
        if (bySlot.size() == 1) {
            int slot = bySlot.keySet().iterator().next();
            // A multi-key command with just one key, such as DEL k, is treated as a single-key command.
            CommandTraits effectiveTraits =
                    keyPositions.equals(List.of(0)) && MergeStrategy.forMultiKey(command.getType()) != null
                            ? traits.withSingleKey()
                            : traits;
            dispatcher.submit(dispatcher.newCall(command, request, effectiveTraits, slot), null);
        } else if (ConditionalWrites.isConditionalOnAllKeys(command.getType(), request)) {
            throw crossSlotException(command.getType(), bySlot.keySet());
        } else {
            splitBySlot(command, traits, arguments, keyPositions, bySlot);
        }
    }

    /** The indexes of each slot's keys among all keys. The slots are in the order of their first keys. */
    private static Map<Integer, List<Integer>> groupBySlot(List<ByteBuffer> arguments, List<Integer> keyPositions) {
        Map<Integer, List<Integer>> bySlot = new LinkedHashMap<>();
        for (int keyIndex = 0; keyIndex < keyPositions.size(); keyIndex++) {
            int slot = KeySlot.of(arguments.get(keyPositions.get(keyIndex)));
            bySlot.computeIfAbsent(slot, _ -> new ArrayList<>()).add(keyIndex);
        }
        return bySlot;
    }

    /** Sends one part for each slot, with that slot's keys and their values. */
    private void splitBySlot(
            RedisCommand<?, ?, ?> command,
            CommandTraits traits,
            List<ByteBuffer> arguments,
            List<Integer> keyPositions,
            Map<Integer, List<Integer>> bySlot) {
        MergeStrategy merger = MergeStrategy.forMultiKey(command.getType());
        if (merger == null) {
            throw crossSlotException(command.getType(), bySlot.keySet());
        }
        KeySpec spec = KeySpec.of(command.getType());
        if (keyPositions.getLast() + spec.argumentsPerKey() > arguments.size()) {
            throw new RefusedException(
                    command.getType() + " was not sent: wrong number of arguments. The last key has no value");
        }
        SplitCommand split = new SplitCommand(command, merger);
        List<Call> calls = new ArrayList<>();
        bySlot.forEach((slot, keyIndexes) -> {
            EncodedRequest request =
                    EncodedRequest.of(command.getType(), spec.select(arguments, keyPositions, keyIndexes));
            CommandPart part = new CommandPart(
                    command.getType(),
                    request,
                    keyIndexes,
                    () -> describeKeys(arguments, keyPositions, keyIndexes),
                    split);
            split.add(part);
            calls.add(dispatcher.newCall(
                    part,
                    request,
                    keyIndexes.size() == 1 && keyPositions.getFirst() == 0 ? traits.withSingleKey() : traits,
                    slot));
        });
        calls.forEach(call -> dispatcher.submit(call, null));
    }

    /** The slots of a command's keys. */
    public static Set<Integer> slotsOf(ProtocolKeyword type, EncodedRequest request) {
        List<ByteBuffer> arguments = request.arguments();
        Set<Integer> slots = new LinkedHashSet<>();
        for (int position : KeySpec.of(type).keyPositions(arguments)) {
            slots.add(KeySlot.of(arguments.get(position)));
        }
        return slots;
    }

    public static RefusedException crossSlotException(ProtocolKeyword type, Set<Integer> slots) {
        return RefusedException.acrossSlots(type + " was not sent: its keys belong to different slots ("
                + listFirst(slots, String::valueOf)
                + "), and Redis Cluster requires all keys of this command to be in one slot. Give the keys a"
                + " common hash tag, such as {user1}:cart and {user1}:orders");
    }

    private static String describeKeys(
            List<ByteBuffer> arguments, List<Integer> keyPositions, List<Integer> keyIndexes) {
        return listFirst(keyIndexes, keyIndex -> text(arguments.get(keyPositions.get(keyIndex))));
    }

    private static String listFirst(Collection<Integer> items, Function<Integer, String> toText) {
        String first = items.stream().limit(MAX_LISTED_IN_MESSAGE).map(toText).collect(Collectors.joining(", "));
        return items.size() > MAX_LISTED_IN_MESSAGE ? first + ", …" : first;
    }

    private static String text(ByteBuffer bytes) {
        return StandardCharsets.UTF_8.decode(bytes.duplicate()).toString();
    }

    /**
     * Dispatches a command without keys. SCAN goes to the shard that its cursor names, PUBLISH to a shard chosen by its channel, commands
     * such as DBSIZE to all shards, and any other command to one shard.
     */
    private void dispatchKeyless(
            RedisCommand<?, ?, ?> command, EncodedRequest request, CommandTraits traits, List<ByteBuffer> arguments) {
        MergeStrategy merger = MergeStrategy.forAllShards(command.getType(), arguments);
        if (command.getType() == CommandType.SCAN && !arguments.isEmpty()) {
            ShardScan scan = ShardScan.fromCursor(text(arguments.get(0)), routes.requireShards("SCAN"));
            EncodedRequest step = scan.request(arguments);
            SplitCommand split =
                    new SplitCommand(command, (parts, target) -> scan.writeReply(parts.getFirst(), target));
            CommandPart part = new CommandPart(CommandType.SCAN, step, List.of(), scan::description, split);
            split.add(part);
            dispatcher.submit(dispatcher.newCall(part, step, traits, -1), scan.shard());
        } else if (!arguments.isEmpty() && CommandNames.of(command.getType()).equals("PUBLISH")) {
            // The cluster bus keeps messages in order only if they come from one node.
            dispatcher.submit(
                    dispatcher.newCall(command, request, traits, -1), routes.anyShard(KeySlot.of(arguments.get(0))));
        } else if (merger == null) {
            dispatcher.submit(
                    dispatcher.newCall(command, request, traits, slotArgument(command.getType(), arguments)), null);
        } else {
            sendToAllShards(command, request, traits, merger);
        }
    }

    /** The slot whose keys a CLUSTER command asks for; -1 for any other command, and for a slot that the server will refuse. */
    private static int slotArgument(ProtocolKeyword type, List<ByteBuffer> arguments) {
        if (arguments.size() < 2
                || !CommandNames.of(type).equals("CLUSTER")
                || !text(arguments.get(0)).matches("(?i)(COUNT|GET)KEYSINSLOT")) {
            return -1;
        }
        String digits = text(arguments.get(1));
        int slot = digits.matches("[0-9]{1,5}") ? Integer.parseInt(digits) : -1;
        return slot < KeySlot.COUNT ? slot : -1;
    }

    private void sendToAllShards(
            RedisCommand<?, ?, ?> command, EncodedRequest request, CommandTraits traits, MergeStrategy merger) {
        SplitCommand split = new SplitCommand(command, merger);
        List<ShardRoute> shards = routes.requireShards(command.getType().toString());
        for (ShardRoute shard : shards) {
            split.add(new CommandPart(command.getType(), request, List.of(), () -> "shard " + shard.name(), split));
        }
        List<CommandPart> parts = List.copyOf(split.parts());
        for (int i = 0; i < parts.size(); i++) {
            dispatcher.submit(dispatcher.newCall(parts.get(i), request, traits, -1), shards.get(i));
        }
    }
}
