package dev.lockstep.sync;

import dev.lockstep.sync.internal.archive.Archive;
import dev.lockstep.sync.internal.backup.MomentSource;
import dev.lockstep.sync.internal.backup.Recorders;
import dev.lockstep.sync.internal.backup.TrueNames;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.custody.ShardNumbers;
import dev.lockstep.sync.internal.outlet.DeploymentIdentity;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.server.ServerLinkOpener;
import dev.lockstep.sync.internal.server.ServerProbe;
import dev.lockstep.sync.internal.source.PsyncName;
import dev.lockstep.sync.internal.source.PsyncOffer;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.TopologyWatcher;
import io.netty.channel.EventLoopGroup;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** The deployment of which a backup is made. Thread-safe. */
final class BackupSource implements AutoCloseable {

    private final Deployment source;
    private final TopologyWatcher watcher;
    private final EventLoopGroup loops;
    /** Writes the spools. A slow disk must not delay the answers for a moment. */
    private final EventLoopGroup streamLoops;

    private final Backup.Choices choices;

    BackupSource(Deployment source, TopologyWatcher watcher, Backup.Choices choices) {
        this.source = source;
        this.watcher = watcher;
        this.loops = ServerLinkOpener.loops("lockstep-moments", 1);
        this.streamLoops = ServerLinkOpener.loops("lockstep-source", 1);
        this.choices = choices;
    }

    List<Shard> shards() {
        return watcher.current().shards();
    }

    MomentSource moments(Clock clock) {
        return new MomentSource(source, watcher, loops, clock);
    }

    Recorders.Sources streams(Clock clock) {
        return new Arrivals(source, watcher, streamLoops, choices.psyncCommand, clock::millis)::source;
    }

    TrueNames names() {
        return new TrueNames(name -> {
            NodeAddress node = shards().stream()
                    .flatMap(shard -> ReplicaLane.nodeOf(shard).stream())
                    .findFirst()
                    .orElseThrow(() -> new RetryLaterException("no node answers"));
            try (ServerProbe probe = ServerProbe.open(source, loops, node)) {
                return probe.replies().askOrError(CommandWords.of("COMMAND", "INFO", name));
            }
        });
    }

    /** Checks that a backup can read the source without harming it, and takes the folder. */
    Archive open(Path folder, Instant now) throws IOException, RetryLaterException, InterruptedException {
        List<NodeAddress> nodes = shards().stream()
                .flatMap(shard -> ReplicaLane.nodeOf(shard).stream())
                .toList();
        PsyncOffer offer = PsyncOffer.of(source, loops, nodes, new PsyncName(choices.psyncCommand));
        if (offer.verdict() == PsyncOffer.Verdict.REFUSED) {
            throw new SyncException(
                    "A backup needs PSYNC, and " + offer.why() + ". Grant the user +psync and +replconf."
                            + " If the service forbids them, copy it to a server of your own with sync, and back that up");
        }
        String clusterNodes = "";
        for (NodeAddress node : nodes) {
            try (ServerProbe probe = ServerProbe.open(source, loops, node)) {
                ServerFacts facts = probe.briefly();
                if (facts.text("role").equals("master")) {
                    SourceChecks.memory(facts, choices.ignoresSourceMemory).ifPresent(this::report);
                }
                if (source.mode() == Deployment.Mode.CLUSTER) {
                    clusterNodes = Objects.requireNonNullElse(probe.text("CLUSTER", "NODES"), clusterNodes);
                }
            }
        }
        DeploymentIdentity identity = DeploymentIdentity.of(source, watcher.current(), clusterNodes);
        Archive.Source facts = new Archive.Source(
                source.toString().replaceFirst("://[^/]*@", "://").replaceFirst("\\?[^#]*", ""),
                identity.toString(),
                identity::isSameAs,
                shards().stream()
                        .flatMap(shard -> ShardNumbers.histories(shard).stream())
                        .collect(Collectors.toSet()));
        return Archive.open(folder, facts, choices.keep, now, choices.listener::warning);
    }

    private void report(Preflight.Finding finding) {
        String text = finding.seen() + ". " + finding.advice();
        if (finding.weight() == Preflight.Weight.FAILS) {
            throw new SyncException(text);
        }
        choices.listener.warning(text);
    }

    @Override
    public void close() {
        loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
        streamLoops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
}
