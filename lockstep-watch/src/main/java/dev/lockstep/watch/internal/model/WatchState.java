package dev.lockstep.watch.internal.model;

import dev.lockstep.doctor.BackupReport;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Promise;
import dev.lockstep.watch.CopyState;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of everything that {@code Watch} monitors, with the least healthy entries first. It is the JSON of the state endpoint, and the
 * source of the web page and the metrics; docs/reference/json.md explains the fields. A field whose name ends in {@code Message} holds another field's
 * text for translation, and is not served.
 *
 * @param health {@code ok}, {@code warn} or {@code error}
 * @param examined whether everything has been checked at least once
 * @param copies the running {@code lockstep sync} jobs
 */
public record WatchState(
        int schemaVersion,
        String version,
        Instant at,
        String health,
        boolean examined,
        List<DeploymentState> deployments,
        List<CopyView> copies,
        List<BackupView> backups,
        List<AlarmView.Delivery> alarms,
        List<AlarmView.Receiver> receivers) {

    /**
     * One Redis deployment.
     *
     * @param reached whether any of its servers is reachable
     * @param findings the detected problems that the user has not silenced
     * @param notChecked the health checks that could not be evaluated
     * @param unkeptPromises the client guarantees that this deployment cannot support, with the reasons
     * @param limits sentences for the user about the unsupported guarantees, and about what cannot be monitored
     */
    public record DeploymentState(
            String name,
            String uri,
            String kind,
            String health,
            @Nullable String serverVersion,
            boolean reached,
            boolean examined,
            List<Issue> findings,
            List<Accepted> accepted,
            List<SkippedCheck> notChecked,
            Map<Promise, String> unkeptPromises,
            List<String> limits,
            List<ShardState> shards,
            List<SentinelState> sentinels,
            List<Event> events,
            Totals totals,
            @Nullable Map<Promise, Message> unkeptPromisesMessage,
            @Nullable List<Message> limitsMessage) {}

    /** A health check that could not be evaluated. */
    public record SkippedCheck(
            String code,
            String where,
            String why,
            @Nullable Message whereMessage,
            @Nullable Message whyMessage) {

        public static SkippedCheck of(String code, Message where, Message why) {
            return new SkippedCheck(code, where.toString(), why.toString(), where, why);
        }
    }

    /** One shard, with its primary first. */
    public record ShardState(
            String name,
            String label,
            List<String> slots,
            @Nullable Data data,
            List<NodeState> nodes,
            @Nullable Message labelMessage) {}

    /** A primary's data statistics. A {@code maxBytes} of 0 means no limit. */
    public record Data(
            @Nullable Long keys,
            @Nullable Long usedBytes,
            @Nullable Long maxBytes,
            @Nullable Long writesPerSecond) {}

    /** A finding that the user has silenced. */
    public record Accepted(Issue finding, @Nullable Instant until) {}

    public record NodeState(
            String address,
            String state,
            Instant since,
            @Nullable Long lagBytes,
            @Nullable Long lagMillis,
            @Nullable String problem,
            @Nullable Message problemMessage) {

        public static final String PRIMARY = "primary";
        public static final String REPLICA = "replica";
        public static final String FULL_COPY = "full-copy";
        public static final String LINK_DOWN = "link-down";
        public static final String NO_ANSWER = "no-answer";
        /** A replica that is visible only in its primary's INFO. */
        public static final String HIDDEN = "hidden";

        public NodeState(
                String address,
                String state,
                Instant since,
                @Nullable Long lagBytes,
                @Nullable Long lagMillis,
                @Nullable Message problem) {
            this(address, state, since, lagBytes, lagMillis, Objects.toString(problem, null), problem);
        }
    }

    public record SentinelState(
            String address,
            boolean reachable,
            @Nullable String problem,
            @Nullable Message problemMessage) {}

    /**
     * Counters of a deployment since this process started.
     *
     * @param failovers changes of primary, including planned ones
     * @param fullCopies full syncs of replicas
     * @param lastOutageMillis the duration of the last outage, possibly from an earlier run; null if there was none
     */
    public record Totals(
            long failovers,
            long fullCopies,
            long dataLosses,
            @Nullable Long lastOutageMillis) {}

    /**
     * One {@code lockstep sync} job, which may be split into several processes (members).
     *
     * @param reached whether it is reachable; with members, whether each is reachable at exactly one URL
     * @param state its last reported state, aggregated over its members; null if it never replied
     * @param members empty for a job of one process
     */
    public record CopyView(
            String name,
            String url,
            String health,
            boolean reached,
            List<Issue> findings,
            List<Accepted> accepted,
            @Nullable CopyState state,
            List<MemberView> members) {

        /** Whether it has answered, or has been silent long enough for a finding. */
        public boolean examined() {
            return reached || !findings.isEmpty() || !accepted.isEmpty();
        }

        /** Returns this view with the verdict's health, and its split into active and silenced findings. */
        public CopyView with(Verdict verdict) {
            return new CopyView(
                    name, url, verdict.health(), reached, verdict.findings(), verdict.accepted(), state, members);
        }
    }

    /**
     * One process of a split sync job, or a configured URL that matches no such process.
     *
     * @param member "index/count", such as 0/3; null if unknown
     * @param url null if no URL serves this member
     * @param silence why the URL is unreachable; null if it is reachable
     * @param state its last reported state; null if it never replied
     */
    public record MemberView(
            @Nullable String member,
            @Nullable String url,
            String status,
            @Nullable String silence,
            @Nullable CopyState state,
            @Nullable Message silenceMessage) {

        public static final String REACHABLE = "answers";
        public static final String UNREACHABLE = "silent";
        public static final String MISSING = "missing";
        public static final String DUPLICATE = "twice";

        /** The process is not a member, or reports a different member count. */
        public static final String FOREIGN = "foreign";
    }

    /** One backup, as last read from its folder. */
    public record BackupView(
            String name,
            String folder,
            String health,
            boolean examined,
            @Nullable String deployment,
            @Nullable Instant oldest,
            @Nullable Instant latest,
            @Nullable Long bytes,
            @Nullable Integer gaps,
            BackupReport.@Nullable Upload upload,
            List<Issue> findings,
            List<Accepted> accepted) {}
}
