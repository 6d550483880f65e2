package dev.lockstep.format.internal.command;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A stream's commands executed on a target, as their effects say, step by step and with nothing that guards against crashes. Every
 * reply has to be as expected.
 */
final class Replay implements AutoCloseable {

    private final TargetCapabilities shape;
    private final IntUnaryOperator portOfSlot;
    private final Map<Integer, RespSocket> nodes = new HashMap<>();
    private final Map<Integer, RespSocket> bySlot = new HashMap<>();
    private int database;

    /** By how much later everything is to expire. */
    long grace;

    /** The commands that there were. */
    final Set<ReplicatedCommand> commands = EnumSet.noneOf(ReplicatedCommand.class);

    /** The kinds of effects that there were. */
    final Map<String, Integer> kinds = new LinkedHashMap<>();

    Replay(TargetCapabilities shape, List<Integer> ports, IntUnaryOperator portOfSlot) {
        this.shape = shape;
        this.portOfSlot = portOfSlot;
        ports.forEach(port -> nodes.put(port, new RespSocket(port)));
    }

    void apply(RespCommand sent) {
        CommandEffect effect = EffectDecision.of(sent, database, shape, System.currentTimeMillis());
        commands.add(Objects.requireNonNull(ReplicatedCommand.of(sent)));
        kinds.merge(effect.getClass().getSimpleName(), 1, Integer::sum);
        if (effect instanceof CommandEffect.SingleSlot one) {
            carryOut(one.command());
        } else if (effect instanceof CommandEffect.Split split) {
            split.commands().forEach(this::carryOut);
        } else if (effect instanceof CommandEffect.Relocation relocation) {
            relocate(relocation);
        } else if (effect instanceof CommandEffect.Transfer transfer) {
            byte[] element = transfer.element();
            Object peeked = ok(transfer.fromSlot(), transfer.peekCommand());
            ok(
                    transfer.toSlot(),
                    transfer.addCommand(element == null ? (byte[]) Objects.requireNonNull(peeked) : element));
            ok(transfer.fromSlot(), transfer.removeCommand());
        } else if (effect instanceof CommandEffect.Computation computation) {
            compute(computation);
        } else if (effect instanceof CommandEffect.Flush flush) {
            everywhere(flush.args());
        } else if (effect instanceof CommandEffect.SwapDatabases swap) {
            everywhere(swap.args());
        } else if (effect instanceof CommandEffect.Functions functions) {
            everywhere(functions.args());
        } else if (sent.argEquals(0, "SELECT")) {
            database = Math.toIntExact(sent.number(1));
            everywhere(RespCommand.of("SELECT", Integer.toString(database)));
        } else if (effect instanceof CommandEffect.Refused refused) {
            throw new AssertionError(CommandText.text(sent) + " is refused: " + refused.reason());
        } else if (!(effect instanceof CommandEffect.NoOp || effect instanceof CommandEffect.Framing)) {
            throw new AssertionError(CommandText.text(sent) + " is not expected to be " + effect);
        }
    }

    /** Whether a command on one slot is answered as expected. */
    boolean isAnsweredAsExpected(RespCommand sent) {
        SlotCommand command = ((CommandEffect.SingleSlot)
                        EffectDecision.of(sent, database, shape, System.currentTimeMillis()))
                .command();
        return isExpected(command, node(command.slot()).call(command.args()));
    }

    private void carryOut(SlotCommand plain) {
        SlotCommand command = plain.mapExpiry(millis -> millis + grace);
        Object reply = ok(command.slot(), command.args());
        // Some servers name fields that have never been there.
        boolean lacksField = reply instanceof List<?> elements && elements.contains(-2L);
        if (!isExpected(command, reply) && !lacksField) {
            throw new AssertionError(CommandText.text(command.args()) + " is answered " + reply);
        }
    }

    private static boolean isExpected(SlotCommand command, @Nullable Object reply) {
        if (reply == null) {
            return command.expectedReply().allowsNull();
        } else if (reply instanceof Long integer) {
            return command.expectedReply().allowsInteger(integer);
        } else if (reply instanceof List<?> elements) {
            long positive = elements.stream()
                    .filter(element -> element instanceof Long integer && integer > 0)
                    .count();
            return command.expectedReply().allowsArray(elements.size(), (int) positive);
        }
        return !(reply instanceof RespSocket.ErrorReply);
    }

    private void relocate(CommandEffect.Relocation relocation) {
        copy(relocation.from(), relocation.to().bytes(), relocation.to().slot());
        if (!relocation.keepsSource()) {
            ok(relocation.from().slot(), command("DEL", relocation.from().bytes()));
        }
    }

    /** Copies a value with its expiry; nothing if there is none. */
    private boolean copy(CommandEffect.SlotKey from, byte[] to, int slot) {
        byte[] payload = (byte[]) ok(from.slot(), command("DUMP", from.bytes()));
        if (payload == null) {
            return false;
        }
        long expiry = (Long) Objects.requireNonNull(ok(from.slot(), command("PEXPIRETIME", from.bytes())));
        ok(
                slot,
                command(
                        "RESTORE",
                        to,
                        ascii(Long.toString(Math.max(0, expiry))),
                        payload,
                        ascii("REPLACE"),
                        ascii("ABSTTL")));
        return true;
    }

    private void compute(CommandEffect.Computation computation) {
        Map<Integer, byte[]> names = new HashMap<>();
        for (int place : computation.keysInOtherSlots()) {
            String name = "copy" + place + "{" + computation.args().text(computation.destinationIndex()) + "}";
            names.put(place, name.getBytes(StandardCharsets.UTF_8));
            copy(
                    new CommandEffect.SlotKey(computation.args(), place, shape.slot(computation.args(), place)),
                    names.get(place),
                    computation.slot());
        }
        ok(computation.slot(), computation.withTempKeys(names));
        names.values().forEach(name -> ok(computation.slot(), command("DEL", name)));
    }

    private void everywhere(RespCommand words) {
        nodes.values().forEach(node -> ok(node.call(words), words));
    }

    private @Nullable Object ok(int slot, RespCommand words) {
        return ok(node(slot).call(words), words);
    }

    private static @Nullable Object ok(@Nullable Object reply, RespCommand words) {
        if (reply instanceof RespSocket.ErrorReply error) {
            throw new AssertionError(CommandText.text(words) + ": " + error.text());
        }
        return reply;
    }

    private RespSocket node(int slot) {
        return bySlot.computeIfAbsent(slot, s -> Objects.requireNonNull(nodes.get(portOfSlot.applyAsInt(s))));
    }

    private static RespCommand command(String name, byte[]... arguments) {
        List<byte[]> words = new ArrayList<>();
        words.add(ascii(name));
        words.addAll(List.of(arguments));
        return RespCommand.of(words.toArray(byte[][]::new));
    }

    private static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    @Override
    public void close() {
        nodes.values().forEach(RespSocket::close);
    }
}
