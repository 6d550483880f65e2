package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.archive.Archive;
import dev.lockstep.sync.internal.sink.DeploymentIdentity;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.source.PsyncOffer;
import dev.lockstep.sync.internal.source.PsyncSources;
import dev.lockstep.sync.internal.source.SourceChecks;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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

/** The deployment of which a backup is made. Thread-safe. */
public final class BackupSource implements AutoCloseable {

    private final ServerAccess source;

    /** Its event loops write the spools. They are not those of the source, so that a slow disk does not delay the moments. */
    private final ServerAccess streams;

    private final BackupOptions options;
    private final LongSupplier nanoClock;

    public BackupSource(ServerAccess source, BackupOptions options, LongSupplier nanoClock) {
        this.source = source;
        this.streams = source.withOwnLoops("lockstep-source");
        this.options = options;
        this.nanoClock = nanoClock;
    }

    List<Shard> shards() {
        return source.shards();
    }

    private List<NodeAddress> nodesToReplicate() {
        return shards().stream()
                .flatMap(shard -> options.psync.nodeToReplicate(shard).stream())
                .toList();
    }

    MomentSource moments(Clock clock) {
        return new MomentSource(source, clock);
    }

    StalenessReport staleness(Path folder) {
        return new StalenessReport(source, folder, options.listener, nanoClock);
    }

    PsyncSources streams(Clock clock) {
        return new PsyncSources(streams, options.psync, clock::millis);
    }

    TrueNames names() {
        return new TrueNames(name -> {
            NodeAddress node = nodesToReplicate().stream()
                    .findFirst()
                    .orElseThrow(() -> new RetryLaterException(ShardNodes.whyNoneToReplicate(shards())));
            try (ServerConnection probe = source.probe(node)) {
                return probe.askOrError("COMMAND", "INFO", name);
            }
        });
    }

    /** Checks that a backup can read the source without harming it, and takes the folder. */
    public Archive open(Path folder, Instant now) throws IOException, RetryLaterException, InterruptedException {
        PsyncOffer offer = PsyncOffer.of(source, shards(), options.psync);
        if (offer.verdict() == PsyncOffer.Verdict.REFUSED) {
            throw new SyncException(
                    "A backup needs PSYNC, and " + offer.why() + ". Grant the user +psync and +replconf."
                            + " If the service forbids them, copy it to a server of your own with sync, and back that up");
        }
        String clusterNodes = "";
        for (NodeAddress node : nodesToReplicate()) {
            try (ServerConnection probe = source.probe(node)) {
                ServerFacts facts = probe.facts();
                if (facts.text("role").equals("master")) {
                    SourceChecks.memory(facts, options.ignoresSourceMemory).ifPresent(this::report);
                }
                if (source.isSharded()) {
                    clusterNodes = Objects.requireNonNullElse(
                            probe.askOrError("CLUSTER", "NODES").string(), clusterNodes);
                }
            }
        }
        DeploymentIdentity identity = DeploymentIdentity.of(source, clusterNodes);
        Archive.Source described = new Archive.Source(
                source.deployment().toString().replaceFirst("://[^/]*@", "://").replaceFirst("\\?[^#]*", ""),
                identity.toString(),
                identity::isSameAs,
                shards().stream()
                        .flatMap(shard -> ShardNodes.histories(shard).stream())
                        .collect(Collectors.toSet()));
        return Archive.open(folder, described, options.keep, now, options.listener::warning);
    }

    private void report(Preflight.Finding finding) {
        String text = finding.seen() + ". " + finding.advice();
        if (finding.weight() == Preflight.Weight.FAILS) {
            throw new SyncException(text);
        }
        options.listener.warning(text);
    }

    @Override
    public void close() {
        streams.close();
    }
}
