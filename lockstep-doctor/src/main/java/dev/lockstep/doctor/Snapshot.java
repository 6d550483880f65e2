package dev.lockstep.doctor;

import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Topology;
import java.time.Instant;
import java.util.List;

/**
 * A deployment's topology and current problems at one moment.
 *
 * @param topology the watcher's topology; a primary that was down before the watcher started is listed as the primary too
 * @param findings what is wrong now, the worst first
 * @param notChecked the health check rules that could not be evaluated
 * @param notes operations in progress that are no problem, such as an atomic slot migration
 */
public record Snapshot(
        Instant at,
        Topology topology,
        List<SentinelView> sentinels,
        List<Finding> findings,
        List<NotChecked> notChecked,
        List<Finding> notes) {}
