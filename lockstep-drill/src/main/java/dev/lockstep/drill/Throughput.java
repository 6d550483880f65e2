package dev.lockstep.drill;

import java.util.List;
import java.util.stream.IntStream;

/**
 * Call counts over the course of a drill, in time buckets of equal length. Each list has one count per bucket.
 *
 * @param bucketNanos the length of a bucket
 * @param reads successful reads that ended in the bucket
 * @param writes successful writes, increments and appends
 * @param failed calls that ended with an exception
 * @param violations violations of the client's guarantees
 * @param unconfirmed how many of {@code failed} were durable writes that were executed, but that too few replicas confirmed in time
 */
public record Throughput(
        long bucketNanos,
        List<Integer> reads,
        List<Integer> writes,
        List<Integer> failed,
        List<Integer> violations,
        List<Integer> unconfirmed) {

    public Throughput {
        reads = List.copyOf(reads);
        writes = List.copyOf(writes);
        failed = List.copyOf(failed);
        violations = List.copyOf(violations);
        unconfirmed = List.copyOf(unconfirmed);
    }

    /** The failed calls, without durable writes that were only unconfirmed. */
    public List<Integer> callsFailed() {
        return IntStream.range(0, failed.size())
                .mapToObj(i -> failed.get(i) - unconfirmed.get(i))
                .toList();
    }
}
