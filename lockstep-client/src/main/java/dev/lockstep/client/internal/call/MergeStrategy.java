package dev.lockstep.client.internal.call;

import dev.lockstep.client.internal.command.CommandNames;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.protocol.ProtocolKeyword;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * How to merge the replies of a command that was split across the slots or shards of a Redis Cluster.
 *
 * <p>Each strategy writes to the caller's output as Lettuce's decoder would: {@code multi(n)} starts an array, {@code complete(1)} ends an
 * element, and {@code complete(0)} ends the reply.
 */
public enum MergeStrategy implements SplitCommand.ReplyMerger {
    /** One string for each key, in the order of the keys. */
    VALUES {
        @Override
        public void merge(List<CommandPart> parts, CommandOutput<?, ?, ?> target) {
            int count = parts.stream().mapToInt(part -> part.keyIndexes.size()).sum();
            List<@Nullable ByteBuffer> values = new ArrayList<>(Collections.nCopies(count, null));
            for (CommandPart part : parts) {
                List<@Nullable ByteBuffer> strings = part.reply().strings();
                for (int i = 0; i < part.keyIndexes.size(); i++) {
                    values.set(part.keyIndexes.get(i), strings.get(i));
                }
            }
            writeStrings(values, target);
        }
    },
    /** All strings of all parts. */
    STRINGS {
        @Override
        public void merge(List<CommandPart> parts, CommandOutput<?, ?, ?> target) {
            List<@Nullable ByteBuffer> all = new ArrayList<>();
            parts.forEach(part -> all.addAll(part.reply().strings()));
            writeStrings(all, target);
        }
    },
    /** The sum of integers. */
    SUM {
        @Override
        public void merge(List<CommandPart> parts, CommandOutput<?, ?, ?> target) {
            target.set(parts.stream()
                    .mapToLong(part -> part.reply().numbers().getFirst())
                    .sum());
            target.complete(0);
        }
    },
    /** A list of flags. A flag is set if it is set in every part. */
    ALL_TRUE {
        @Override
        public void merge(List<CommandPart> parts, CommandOutput<?, ?, ?> target) {
            int count = parts.getFirst().reply().numbers().size();
            target.multi(count);
            for (int i = 0; i < count; i++) {
                int index = i;
                target.set(parts.stream()
                        .mapToLong(part -> part.reply().numbers().get(index))
                        .min()
                        .orElse(0));
                target.complete(1);
            }
            target.complete(0);
        }
    },
    /** OK if any shard has killed a script, and else NOTBUSY. */
    KILLED {
        @Override
        public boolean acceptsError(String error) {
            return error.startsWith("NOTBUSY");
        }

        @Override
        public void merge(List<CommandPart> parts, CommandOutput<?, ?, ?> target) {
            parts.stream()
                    .map(CommandPart::reply)
                    .filter(reply -> !reply.hasError())
                    .findFirst()
                    .orElse(parts.getFirst().reply())
                    .replay(target);
        }
    },
    /** The first reply, since all are the same. */
    FIRST {
        @Override
        public void merge(List<CommandPart> parts, CommandOutput<?, ?, ?> target) {
            parts.getFirst().reply().replay(target);
        }
    };

    /** The strategy for a command whose keys belong to several slots; null if it cannot be split. */
    public static @Nullable MergeStrategy forMultiKey(ProtocolKeyword type) {
        return switch (CommandNames.of(type)) {
            case "MGET", "JSON.MGET" -> VALUES;
            case "MSET", "MSETEX", "JSON.MSET" -> FIRST;
            case "DEL", "UNLINK", "EXISTS", "TOUCH" -> SUM;
            default -> null;
        };
    }

    /** The strategy for a keyless command that must run on every shard; null if one shard is enough. */
    public static @Nullable MergeStrategy forAllShards(ProtocolKeyword type, List<ByteBuffer> arguments) {
        String name = CommandNames.of(type);
        MergeStrategy strategy = forAllShards(name);
        if (strategy != null || arguments.isEmpty()) {
            return strategy;
        }
        String subcommand = StandardCharsets.ISO_8859_1
                .decode(arguments.getFirst().duplicate())
                .toString();
        return forAllShards(name + " " + subcommand.toUpperCase(Locale.ROOT));
    }

    private static @Nullable MergeStrategy forAllShards(String command) {
        return switch (command) {
            case "DBSIZE" -> SUM;
            case "KEYS" -> STRINGS;
            case "SCRIPT KILL", "FUNCTION KILL" -> KILLED;
            case "SCRIPT EXISTS" -> ALL_TRUE;
            case "FLUSHALL", "FLUSHDB", "SCRIPT LOAD", "SCRIPT FLUSH" -> FIRST;
            case "FUNCTION LOAD", "FUNCTION DELETE", "FUNCTION FLUSH", "FUNCTION RESTORE" -> FIRST;
            case "CONFIG SET", "CONFIG RESETSTAT", "CONFIG REWRITE" -> FIRST;
            default -> null;
        };
    }

    @SuppressWarnings("NullAway") // Lettuce's outputs take null for a nil reply
    private static void writeStrings(List<@Nullable ByteBuffer> strings, CommandOutput<?, ?, ?> target) {
        target.multi(strings.size());
        for (ByteBuffer string : strings) {
            target.set(string == null ? null : string.duplicate());
            target.complete(1);
        }
        target.complete(0);
    }
}
