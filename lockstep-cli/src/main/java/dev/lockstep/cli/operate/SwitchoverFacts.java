package dev.lockstep.cli.operate;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Switchover;
import java.util.List;
import java.util.Locale;

/**
 * The result of a switchover, as text and as JSON.
 *
 * @param writeGapMillis how long no server accepted writes
 * @param formerHistory the replication id that ended
 * @param cutOffsetBytes the offset at which the new primary's history begins; no acknowledged write comes after it
 * @param history the replication id that began
 * @param remarks what did not go as planned and does no harm to the data
 */
record SwitchoverFacts(
        int schemaVersion,
        String uri,
        String shard,
        String from,
        String to,
        long writeGapMillis,
        String formerHistory,
        long cutOffsetBytes,
        String history,
        List<String> remarks) {

    static SwitchoverFacts of(Deployment deployment, Switchover result) {
        return new SwitchoverFacts(
                1,
                deployment.toString(),
                result.shard(),
                result.from().toString(),
                result.to().toString(),
                result.writeGap().toMillis(),
                result.cut().replicationId(),
                result.cut().offset(),
                result.replicationId(),
                result.remarks());
    }

    void print(Output output) {
        output.line("Switched " + shard + " from " + from + " to " + to);
        output.line("");
        output.line("  new primary     " + to);
        output.line("  write pause     " + writeGapMillis + " ms");
        output.line("  writes lost     0 (the new primary had applied all acknowledged writes)");
        output.line(String.format(
                Locale.ROOT,
                "  replication ID  %.8s (until offset %,d) -> %.8s",
                formerHistory,
                cutOffsetBytes,
                history));
        remarks.forEach(remark -> output.line("  note            " + remark));
    }
}
