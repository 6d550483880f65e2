package dev.lockstep.sync.internal.backup.memory;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A target primary whose {@code maxmemory} a load of RDB and AOF files must respect.
 *
 * @param layout the sizes of the server's allocations
 * @param evictsExpiring whether the server evicts keys that have an expiry time, and the load allows that
 */
record LimitedNode(MemoryLayout layout, boolean evictsExpiring) {

    /** The overhead of the first probe value: its object, its table entry and its name's header. */
    private static final int PROBE_OVERHEAD_BYTES = 24 + 24 + 2;

    /** Reads INFO. Unlike {@link ServerConnection#facts}, it throws on an error such as BUSY, which must not be mistaken for "no limit". */
    static ServerFacts readFacts(TargetNode primary) throws RetryLaterException, InterruptedException {
        return ServerFacts.of(primary.address(), primary.connection().call("INFO"), Map.of());
    }

    /** What the server compares with its {@code maxmemory}. */
    static long usedBytes(ServerFacts facts) {
        return facts.number("used_memory") - facts.number("mem_not_counted_for_evict");
    }

    static LimitedNode of(
            TargetNode primary, ServerFacts info, byte[] probeKey, RdbFormat format, boolean evictsExpiring)
            throws RetryLaterException, InterruptedException {
        ServerConnection node = primary.connection();
        Map<String, String> settings = new HashMap<>();
        List<RespCommand> queries = List.of(
                RespCommand.of("CONFIG", "GET", "*-max-*"), RespCommand.of("CONFIG", "GET", "list-compress-depth"));
        for (Reply reply : node.callAll(queries)) {
            for (int i = 1; i < reply.elements().size(); i += 2) {
                String name = String.valueOf(reply.element(i - 1).string());
                settings.put(name, String.valueOf(reply.element(i).string()));
            }
        }
        // The layout needs only INFO and the settings, so the other facts stay empty.
        ServerFacts facts =
                new ServerFacts(info.address(), info.info(), settings, null, null, 0, 0, info.permissions());
        return new LimitedNode(new MemoryLayout(facts, format, detectAllocator(node, facts, probeKey)), evictsExpiring);
    }

    /** INFO does not report how the allocator rounds. So this writes two probe values, and compares their sizes by MEMORY USAGE. */
    private static MemoryLayout.Allocator detectAllocator(ServerConnection node, ServerFacts facts, byte[] probeKey)
            throws RetryLaterException, InterruptedException {
        // The lengths make the first value need an allocation of at most 24 bytes, and the second one of 25 to 32.
        // Servers without dict entries (Redis 8.2, Valkey) embed a short value in its key, until SETRANGE changes it.
        boolean hasDictEntries = MemoryLayout.hasDictEntries(facts);
        List<RespCommand> commands = new ArrayList<>();
        for (int length : hasDictEntries ? List.of(4, 5) : List.of(18, 26)) {
            commands.add(
                    RespCommand.of("SET", "", "x".repeat(length), "PX", "10000").withArg(1, probeKey));
            if (!hasDictEntries) {
                commands.add(RespCommand.of("SETRANGE", "", "0", "y").withArg(1, probeKey));
            }
            commands.add(TargetMemory.memoryUsageCommand(probeKey));
        }
        int commandsPerValue = commands.size() / 2;
        commands.add(RespCommand.of(ascii("DEL"), probeKey));
        List<Reply> replies = node.callAll(commands);
        long firstBytes = replies.get(commandsPerValue - 1).number(0);
        long secondBytes = replies.get(2 * commandsPerValue - 1).number(0);
        boolean hasFailed =
                replies.stream().anyMatch(reply -> reply instanceof Reply.Failure || reply instanceof Reply.Nil);
        long sizeStepBytes = hasFailed ? -1 : secondBytes - firstBytes;
        // A quantum of 16 rounds both to 32. Glibc steps from 24 to 40. A size prefix adds bytes, and rounds nothing.
        if (facts.text("mem_allocator").startsWith("jemalloc")) {
            return sizeStepBytes == 0 ? MemoryLayout.Allocator.JEMALLOC_16 : MemoryLayout.Allocator.JEMALLOC_8;
        }
        if (!hasDictEntries) {
            return MemoryLayout.Allocator.UNKNOWN;
        }
        if (sizeStepBytes == 1 && firstBytes - probeKey.length - PROBE_OVERHEAD_BYTES >= 2 * Long.BYTES) {
            return MemoryLayout.Allocator.PREFIXED;
        }
        return sizeStepBytes == 16 ? MemoryLayout.Allocator.GLIBC : MemoryLayout.Allocator.UNKNOWN;
    }
}
