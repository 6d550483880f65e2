package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.keywise.SourcePrimaries.Pending;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Question;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** How long the primaries have worked on some reads, by their own counters, which no distance affects. Confined to one thread. */
final class ReadTimes {

    private final Map<String, Long> nanosByShard = new HashMap<>();

    /** As {@link SourcePrimaries#send}. It reads the counters before and after, in the same round trip. */
    Pending<List<List<Reply>>> send(SourcePrimaries source, List<Question> reads) {
        List<Question> counters = reads.stream()
                .map(Question::primary)
                .distinct()
                .map(primary -> new Question(primary, 0, List.of(CommandCounts.INFO)))
                .toList();
        List<Question> all = new ArrayList<>(counters);
        all.addAll(reads);
        all.addAll(counters);
        Pending<List<List<Reply>>> replies = source.send(all);
        return () -> takeCounters(counters, replies.await());
    }

    private List<List<Reply>> takeCounters(List<Question> counters, List<List<Reply>> replies) {
        int end = replies.size() - counters.size();
        for (int i = 0; i < counters.size(); i++) {
            Primary primary = counters.get(i).primary();
            long micros =
                    micros(replies.get(end + i).get(0)) - micros(replies.get(i).get(0));
            nanosByShard.merge(primary.shard(), TimeUnit.MICROSECONDS.toNanos(Math.max(0, micros)), Long::sum);
        }
        return replies.subList(counters.size(), end);
    }

    private static long micros(Reply info) {
        Map<String, Long> micros = CommandStats.micros(info.info().text());
        return Stream.of("dump", "xinfo", "xinfo|stream")
                .mapToLong(command -> micros.getOrDefault(command, 0L))
                .sum();
    }

    /** 0 if the shard's primary does not count. */
    long nanos(String shard) {
        return nanosByShard.getOrDefault(shard, 0L);
    }
}
