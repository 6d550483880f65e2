package dev.lockstep.sync.internal.memory;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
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

    static ServerFacts facts(TargetNode primary) throws RetryLaterException, InterruptedException {
        return ServerFacts.of(primary.node(), primary.connection().ask("INFO"), Map.of());
    }

    static long keyCount(ServerFacts facts) {
        return facts.keys().values().stream().mapToLong(Long::longValue).sum();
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

    /** INFO does not say how the allocator rounds, so this compares two values whose objects have 24 and 25 bytes. */
    private static MemoryLayout.Allocator allocatorOf(ServerConnection node, ServerFacts facts, byte[] trialKey)
            throws RetryLaterException, InterruptedException {
        long step = -1;
        long overhead = 0;
        if (MemoryLayout.hasEntries(facts)) {
            CommandWords usage = TargetMemory.usageOf(trialKey);
            CommandWords set = CommandWords.of("SET", "", "four", "PX", "10000").with(1, trialKey);
            List<Reply> replies = node.askAll(
                    List.of(set, usage, set.with(2, ascii("five!")), usage, CommandWords.of(ascii("DEL"), trialKey)));
            if (replies.stream().noneMatch(reply -> reply instanceof Reply.Failure || reply instanceof Reply.Nil)) {
                step = replies.get(3).number(0) - replies.get(1).number(0);
                overhead = replies.get(1).number(0) - trialKey.length - TRIAL_BYTES;
            }
        }
        if (facts.text("mem_allocator").startsWith("jemalloc")) {
            return step == 0 ? MemoryLayout.Allocator.JEMALLOC_16 : MemoryLayout.Allocator.JEMALLOC_8;
        }
        if (step == 1 && overhead >= 2 * Long.BYTES) {
            return MemoryLayout.Allocator.PREFIXED;
        }
        return step == 16 ? MemoryLayout.Allocator.GLIBC : MemoryLayout.Allocator.UNKNOWN;
    }
}
