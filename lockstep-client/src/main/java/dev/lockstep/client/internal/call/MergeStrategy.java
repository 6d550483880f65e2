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
import java.util.Map;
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

    private static final Map<String, MergeStrategy> MULTI_KEY_COMMANDS = Map.ofEntries(
            Map.entry("MGET", VALUES),
            Map.entry("JSON.MGET", VALUES),
            Map.entry("MSET", FIRST),
            Map.entry("MSETEX", FIRST),
            Map.entry("JSON.MSET", FIRST),
            Map.entry("DEL", SUM),
            Map.entry("UNLINK", SUM),
            Map.entry("EXISTS", SUM),
            Map.entry("TOUCH", SUM));

    private static final Map<String, MergeStrategy> ALL_SHARD_COMMANDS = Map.ofEntries(
            Map.entry("DBSIZE", SUM),
            Map.entry("KEYS", STRINGS),
            Map.entry("FLUSHALL", FIRST),
            Map.entry("FLUSHDB", FIRST),
            Map.entry("SCRIPT LOAD", FIRST),
            Map.entry("SCRIPT FLUSH", FIRST),
            Map.entry("SCRIPT KILL", KILLED),
            Map.entry("FUNCTION KILL", KILLED),
            Map.entry("SCRIPT EXISTS", ALL_TRUE),
            Map.entry("FUNCTION LOAD", FIRST),
            Map.entry("FUNCTION DELETE", FIRST),
            Map.entry("FUNCTION FLUSH", FIRST),
            Map.entry("FUNCTION RESTORE", FIRST),
            Map.entry("CONFIG SET", FIRST),
            Map.entry("CONFIG RESETSTAT", FIRST),
            Map.entry("CONFIG REWRITE", FIRST));

    /** The strategy for a command whose keys belong to several slots; null if it cannot be split. */
    public static @Nullable MergeStrategy forMultiKey(ProtocolKeyword type) {
        return MULTI_KEY_COMMANDS.get(CommandNames.of(type));
    }

    /** The strategy for a keyless command that must run on every shard; null if one shard is enough. */
    public static @Nullable MergeStrategy forAllShards(ProtocolKeyword type, List<ByteBuffer> arguments) {
        String name = CommandNames.of(type);
        MergeStrategy strategy = ALL_SHARD_COMMANDS.get(name);
        if (strategy != null || arguments.isEmpty()) {
            return strategy;
        }
        String subcommand = StandardCharsets.ISO_8859_1
                .decode(arguments.getFirst().duplicate())
                .toString();
        return ALL_SHARD_COMMANDS.get(name + " " + subcommand.toUpperCase(Locale.ROOT));
    }

    private static void writeStrings(List<@Nullable ByteBuffer> strings, CommandOutput<?, ?, ?> target) {
        target.multi(strings.size());
        for (ByteBuffer string : strings) {
            writeString(string, target);
            target.complete(1);
        }
        target.complete(0);
    }

    @SuppressWarnings("NullAway") // Lettuce's outputs take null for a nil reply
    private static void writeString(@Nullable ByteBuffer string, CommandOutput<?, ?, ?> target) {
        target.set(string == null ? null : string.duplicate());
    }
}
