package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.backup.archive.BackupArchive;
import dev.lockstep.sync.internal.backup.archive.ReplacementDetector;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.source.PsyncSourceFactory;
import dev.lockstep.sync.internal.transfer.source.PsyncSupport;
import dev.lockstep.sync.internal.transfer.source.SourceChecks;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The deployment being backed up. Checks it at startup, and creates the backup's components that connect to it. Thread-safe. */
public final class BackupSource implements AutoCloseable {

    private final ServerAccess source;

    /** The same source with its own event loops. These write the streams to disk, and a slow disk must not delay the moments. */
    private final ServerAccess replicationAccess;

    private final BackupOptions options;
    private final LongSupplier nanoClock;

    public BackupSource(ServerAccess source, BackupOptions options, LongSupplier nanoClock) {
        this.source = source;
        this.replicationAccess = source.withOwnLoops("lockstep-source");
        this.options = options;
        this.nanoClock = nanoClock;
    }

    List<Shard> shards() {
        return source.shards();
    }

    ReplacementDetector.Servers primaries() {
        List<Shard> shards = shards();
        return new ReplacementDetector.Servers(
                shards.stream()
                        .flatMap(shard -> Stream.ofNullable(shard.primary()))
                        .flatMap(primary -> Stream.ofNullable(primary.runId()))
                        .collect(Collectors.toSet()),
                shards.stream()
                        .flatMap(shard -> ShardNodes.replicationIds(shard).stream())
                        .collect(Collectors.toSet()));
    }

    private List<NodeAddress> nodesToReplicate() {
        return shards().stream()
                .flatMap(shard -> options.psyncName.nodeToReplicate(shard).stream())
                .toList();
    }

    MomentSource newMomentSource(Clock clock) {
        return new MomentSource(source, clock);
    }

    StalenessMonitor newStalenessMonitor(Path folder) {
        return new StalenessMonitor(source, folder, options.listener, nanoClock);
    }

    PsyncSourceFactory newPsyncSources(Clock clock) {
        return new PsyncSourceFactory(replicationAccess, options.psyncName, nanoClock, clock::millis);
    }

    /** Creates the resolver that finds the standard names of commands renamed with {@code rename-command}. */
    RenamedCommandResolver newCommandResolver() {
        return new RenamedCommandResolver(name -> {
            NodeAddress node = nodesToReplicate().stream()
                    .findFirst()
                    .orElseThrow(() -> new RetryLaterException(ShardNodes.whyNoneToReplicate(shards())));
            try (ServerConnection probe = source.probe(node)) {
                return probe.callOrError("COMMAND", "INFO", name);
            }
        });
    }

    /** Checks that a backup can read the source without harming it, and locks the folder. */
    public BackupArchive openArchive(Path folder, Instant now)
            throws IOException, RetryLaterException, InterruptedException {
        PsyncSupport psyncSupport = PsyncSupport.probe(source, shards(), options.psyncName);
        if (psyncSupport.isRefused()) {
            throw new SyncException("A backup requires PSYNC, but " + psyncSupport.reason()
                    + (psyncSupport.verdict() == PsyncSupport.Verdict.NO_REPLICATION_ID
                            ? ". Use"
                            : ". If this is a permission error, grant the user +psync and +replconf. If your"
                                    + " provider does not support replication, use")
                    + " lockstep sync to copy the data to your own server, and back up that server");
        }
        String clusterNodes = ""; // the reply of any node; it identifies the cluster
        for (NodeAddress node : nodesToReplicate()) {
            try (ServerConnection probe = source.probe(node)) {
                ServerFacts facts = probe.facts();
                if (facts.text("role").equals("master")) {
                    // A primary needs memory for the replication backlog.
                    SourceChecks.checkMemory(facts, options.ignoresSourceMemory).ifPresent(this::warnOrThrow);
                }
                if (source.isSharded()) {
                    clusterNodes = Objects.requireNonNullElse(
                            probe.callOrError("CLUSTER", "NODES").string(), clusterNodes);
                }
            }
        }
        DeploymentIdentity identity = DeploymentIdentity.of(source, clusterNodes);
        BackupArchive.Source descriptor = new BackupArchive.Source(
                // The URI without credentials and query options.
                source.deployment().toString().replaceFirst("://[^/]*@", "://").replaceFirst("\\?[^#]*", ""),
                identity.toString(),
                identity::isSameAsStored,
                primaries().replicationIds());
        return BackupArchive.open(folder, descriptor, options.retention, now, options.listener::warning);
    }

    private void warnOrThrow(Preflight.Finding finding) {
        String text = finding.message() + ". " + finding.advice();
        if (finding.weight() == Preflight.Weight.FAILS) {
            throw new SyncException(text);
        }
        options.listener.warning(text);
    }

    @Override
    public void close() {
        replicationAccess.close();
    }
}
