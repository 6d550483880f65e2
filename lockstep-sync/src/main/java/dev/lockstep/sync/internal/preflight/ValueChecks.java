package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.outlet.CopyOptions;
import dev.lockstep.sync.internal.rdb.Gap;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.List;

/** Finds the values of the source that the target cannot hold. */
final class ValueChecks {

    private ValueChecks() {}

    /** No findings if the formats leave no doubt, or are unknown: {@link PreflightChecks} reports both. */
    static List<Finding> of(CopyOptions options, ServerAccess from, ServerAccess to)
            throws RetryLaterException, InterruptedException {
        List<NodeAddress> sources = from.primaries();
        RdbFormat target;
        try (ServerConnection probe = to.probe(to.primaries().get(0))) {
            target = new ServerInspection(probe).format();
        }
        if (target == null) {
            return List.of();
        }
        ValueSurvey survey = new ValueSurvey(target, options.losses, options.selection.atSource(), sources.size());
        boolean looked = false;
        int libraries = 0;
        for (NodeAddress node : sources) {
            try (ServerConnection probe = from.probe(node)) {
                RdbFormat source = new ServerInspection(probe).format();
                Gap gap = source == null ? null : Gap.between(source, target);
                if (gap != null && gap.libraries()) {
                    libraries = Math.max(libraries, new ServerInspection(probe).libraries());
                }
                if (gap != null && (gap.types() || !gap.losses().isEmpty())) {
                    survey.look(probe, gap);
                    looked = true;
                }
            }
        }
        List<Finding> findings = new ArrayList<>(looked ? survey.findings() : List.of());
        if (libraries > 0) {
            findings.add(new Finding(
                    Weight.FAILS,
                    "The source has function libraries (" + libraries
                            + "), and a target before Redis 7.0 has no functions",
                    "Remove them at the source with FUNCTION DELETE, or choose a newer target"));
        }
        return findings;
    }
}
