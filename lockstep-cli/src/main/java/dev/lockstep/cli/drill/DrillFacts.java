package dev.lockstep.cli.drill;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Campaign;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Figures;
import dev.lockstep.topology.Promise;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The JSON result of a client drill. Times of faults count from the first call.
 *
 * @param verdict of the client under test: VALID, INVALID or UNKNOWN
 * @param command the command line that repeats the drill
 * @param endpoint the simulated managed service or proxy; null unless the topology is endpoint
 */
record DrillFacts(
        int schemaVersion,
        String verdict,
        String command,
        String report,
        String topology,
        @Nullable String endpoint,
        long seed,
        long lengthMillis,
        int failovers,
        List<String> servers,
        List<FaultFacts> faults,
        List<ClientFacts> clients) {

    /** One injected fault: when it began, when it was removed (healed), and when the deployment had recovered (settled). */
    record FaultFacts(String kind, String target, long fromMillis, long healedMillis, long settledMillis) {}

    /**
     * The result of one client.
     *
     * @param violations how often each promise was broken
     * @param toldThere how many writes the client reported as lost although they are present
     * @param failures every call that ended with an exception, by kind, including those of {@code unconfirmed}
     * @param readsByReplica -1 if they were not counted
     * @param callsFailed the failures without those of {@code unconfirmed}
     * @param unconfirmed durable writes that were executed, but that too few replicas confirmed in time; -1 if the client makes no
     *     durable writes
     * @param notJudged the promises that the client did not make at this endpoint, each with its reason
     * @param judged for each key of {@code violations}, how many calls or values were checked
     */
    record ClientFacts(
            String name,
            String verdict,
            List<String> reasons,
            Map<String, Integer> violations,
            long calls,
            Map<String, Long> failures,
            long unknownOutcomes,
            long acknowledged,
            long lost,
            long toldThere,
            long readsByReplica,
            long rollbacksReported,
            TimeFacts writes,
            TimeFacts reads,
            long callsFailed,
            long unconfirmed,
            Map<Promise, String> notJudged,
            Map<String, Long> judged) {}

    /** How long successful calls took, and the longest time in which none succeeded. */
    record TimeFacts(long medianMicros, long p99Micros, long longestMillis, long stallMillis) {}

    /** The results of a series of drills. */
    record CampaignFacts(int schemaVersion, String folder, List<Campaign.Entry> drills) {}

    static DrillFacts of(DrillResult result, Path report) {
        DrillEndpoint endpoint = result.settings().endpoint();
        return new DrillFacts(
                1,
                result.verdict().kind().name(),
                result.settings().command(),
                report.toString(),
                result.settings().topology().id(),
                endpoint == null ? null : endpoint.id(),
                result.settings().seed(),
                millis(result.lengthNanos()),
                result.failovers(),
                result.servers(),
                result.faults().stream().map(DrillFacts::fault).toList(),
                result.clients().stream().map(DrillFacts::client).toList());
    }

    static FaultFacts fault(FaultWindow fault) {
        return new FaultFacts(
                fault.kind().id(),
                fault.target(),
                millis(fault.fromNanos()),
                millis(fault.healedNanos()),
                millis(fault.settledNanos()));
    }

    private static ClientFacts client(ClientResult client) {
        Map<String, Integer> violations = new LinkedHashMap<>();
        client.findings()
                .forEach(finding -> violations.put(
                        jsonKey(finding.anomaly()), finding.violations().size()));
        Map<String, Long> judged = new LinkedHashMap<>();
        client.findings().forEach(finding -> judged.put(jsonKey(finding.anomaly()), finding.judged()));
        Figures figures = client.figures();
        return new ClientFacts(
                client.name(),
                client.verdict().kind().name(),
                client.verdict().reasons(),
                violations,
                figures.calls(),
                figures.failures(),
                figures.unknownOutcomes(),
                figures.acknowledged(),
                figures.lost(),
                figures.falseLossReports(),
                figures.readsByReplica(),
                figures.reportedRollbacks(),
                times(figures.writes()),
                times(figures.reads()),
                figures.callsFailed(),
                figures.unconfirmed(),
                client.notJudged(),
                judged);
    }

    private static TimeFacts times(Figures.Times times) {
        return new TimeFacts(
                times.median() / 1_000, times.p99() / 1_000, millis(times.longest()), millis(times.stall()));
    }

    static long millis(long nanos) {
        return nanos / 1_000_000;
    }

    /** These keys are part of the published JSON format, so they must not follow changes to the titles in reports. */
    private static String jsonKey(Anomaly anomaly) {
        return switch (anomaly) {
            case OWN_WRITE_NOT_READ -> "own write not read";
            case READ_WENT_BACK -> "read went back in time";
            case STALENESS_EXCEEDED -> "staleness bound exceeded";
            case NEAR_CACHE_TOO_OLD -> "near-cache value too old";
            case ROLLBACK_NOT_REPORTED -> "rollback not reported";
            case OLDER_VALUE_RETURNED -> "older value returned";
            case CONFIRMED_WRITE_LOST -> "confirmed write lost";
            case LOST_IN_SWITCHOVER -> "lost in a switchover";
            case LOSS_NOT_REPORTED -> "loss not reported";
            case LOSS_MADE_UP -> "loss made up";
            case APPLIED_TWICE -> "applied twice";
            case VALUE_OUT_OF_NOWHERE -> "value out of nowhere";
            case READ_NOT_ANSWERED -> "read not answered";
        };
    }
}
