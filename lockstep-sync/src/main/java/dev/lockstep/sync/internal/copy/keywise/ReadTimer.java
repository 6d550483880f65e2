package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Request;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Measures the time that source primaries spend on DUMP and XINFO from their {@code INFO commandstats}, which excludes network latency.
 * Confined to one thread.
 */
final class ReadTimer {

    private final Map<String, Long> nanosByShard = new HashMap<>();

    /** Sends the reads between two reads of the statistics, all in one round trip. */
    List<List<Reply>> execute(SourcePrimaries source, List<Request> reads)
            throws RetryLaterException, InterruptedException {
        List<Request> statsRequests = reads.stream()
                .map(Request::primary)
                .distinct()
                .map(primary -> new Request(primary, 0, List.of(RespCommand.INFO_COMMANDSTATS)))
                .toList();
        List<Request> requests = new ArrayList<>(statsRequests);
        requests.addAll(reads);
        requests.addAll(statsRequests);
        List<List<Reply>> replies = source.execute(requests);
        int end = replies.size() - statsRequests.size();
        for (int i = 0; i < statsRequests.size(); i++) {
            Primary primary = statsRequests.get(i).primary();
            long micros = readCommandMicros(replies.get(end + i).getFirst())
                    - readCommandMicros(replies.get(i).getFirst());
            nanosByShard.merge(primary.shard(), TimeUnit.MICROSECONDS.toNanos(Math.max(0, micros)), Long::sum);
        }
        return replies.subList(statsRequests.size(), end);
    }

    private static long readCommandMicros(Reply info) {
        Map<String, Long> microsByCommand = CommandStats.micros(info.info().text());
        return Stream.of("dump", "xinfo", "xinfo|stream")
                .mapToLong(command -> microsByCommand.getOrDefault(command, 0L))
                .sum();
    }

    /** Returns 0 if the shard's primary has no command statistics. */
    long nanosSpentBy(String shard) {
        return nanosByShard.getOrDefault(shard, 0L);
    }
}
