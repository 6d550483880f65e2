package dev.lockstep.sync.internal.memory;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A primary of the target whose {@code maxmemory} the load must respect.
 *
 * @param evictsExpiring whether it makes room by evicting keys that expire, and the load allows that
 */
record LimitedNode(MemoryLayout layout, boolean evictsExpiring) {

    /** The object, the table entry and the name's header of the first trial value. */
    private static final int TRIAL_BYTES = 24 + 24 + 2;

    /** Unlike {@link ServerConnection#facts}, it throws an error such as BUSY, which must not count as no limit. */
    static ServerFacts facts(TargetNode primary) throws RetryLaterException, InterruptedException {
        return ServerFacts.of(primary.node(), primary.connection().ask("INFO"), Map.of());
    }

    /** What the server compares with its {@code maxmemory}. */
    static long usedBytes(ServerFacts facts) {
        return facts.number("used_memory") - facts.number("mem_not_counted_for_evict");
    }

    static LimitedNode of(
            TargetNode primary, ServerFacts info, byte[] trialKey, RdbFormat format, boolean evictsExpiring)
            throws RetryLaterException, InterruptedException {
        ServerConnection node = primary.connection();
        Map<String, String> settings = new HashMap<>();
        for (Reply reply : node.askAll(List.of(
                CommandWords.of("CONFIG", "GET", "*-max-*"),
                CommandWords.of("CONFIG", "GET", "list-compress-depth")))) {
            for (int i = 1; i < reply.elements().size(); i += 2) {
                settings.put(
                        String.valueOf(reply.element(i - 1).string()),
                        String.valueOf(reply.element(i).string()));
            }
        }
        ServerFacts facts = new ServerFacts(info.address(), info.info(), settings, null, null, 0, 0, info.rights());
        return new LimitedNode(new MemoryLayout(facts, format, allocatorOf(node, facts, trialKey)), evictsExpiring);
    }

    /** INFO does not say how the allocator rounds, so this compares the sizes of two trial values. */
    private static MemoryLayout.Allocator allocatorOf(ServerConnection node, ServerFacts facts, byte[] trialKey)
            throws RetryLaterException, InterruptedException {
        // The first value needs an allocation of at most 24 bytes, and the second one of 25 to 32.
        // Newer releases embed a short value in its key's allocation, until SETRANGE changes it.
        boolean hasEntries = MemoryLayout.hasEntries(facts);
        List<CommandWords> commands = new ArrayList<>();
        for (int length : hasEntries ? List.of(4, 5) : List.of(18, 26)) {
            commands.add(CommandWords.of("SET", "", "x".repeat(length), "PX", "10000")
                    .with(1, trialKey));
            if (!hasEntries) {
                commands.add(CommandWords.of("SETRANGE", "", "0", "y").with(1, trialKey));
            }
            commands.add(TargetMemory.usageOf(trialKey));
        }
        int commandsPerValue = commands.size() / 2;
        commands.add(CommandWords.of(ascii("DEL"), trialKey));
        List<Reply> replies = node.askAll(commands);
        long firstBytes = replies.get(commandsPerValue - 1).number(0);
        long step = replies.stream().anyMatch(reply -> reply instanceof Reply.Failure || reply instanceof Reply.Nil)
                ? -1
                : replies.get(2 * commandsPerValue - 1).number(0) - firstBytes;
        if (facts.text("mem_allocator").startsWith("jemalloc")) {
            return step == 0 ? MemoryLayout.Allocator.JEMALLOC_16 : MemoryLayout.Allocator.JEMALLOC_8;
        }
        if (!hasEntries) {
            return MemoryLayout.Allocator.UNKNOWN;
        }
        if (step == 1 && firstBytes - trialKey.length - TRIAL_BYTES >= 2 * Long.BYTES) {
            return MemoryLayout.Allocator.PREFIXED;
        }
        return step == 16 ? MemoryLayout.Allocator.GLIBC : MemoryLayout.Allocator.UNKNOWN;
    }
}
