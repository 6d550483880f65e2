package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import dev.lockstep.sync.internal.transfer.server.ServerLinkOpener;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.SnapshotFile;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.sync.internal.transfer.spool.SpoolLimits;
import dev.lockstep.sync.internal.transfer.spool.SpoolRecord;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import io.netty.channel.EventLoopGroup;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** A source that receives from real servers, its spool, and all its events. */
public final class Received implements AutoCloseable, SourceListener {

    static final SpoolLimits LARGE = SpoolLimits.of(1 << 30);

    final Spool spool;
    final PsyncSource source;
    final List<String> reported = new CopyOnWriteArrayList<>();
    final List<Generation> copies = new CopyOnWriteArrayList<>();
    private final EventLoopGroup loops = ServerLinkOpener.loops("received", 1);

    Received(Deployment deployment, PsyncSource.NodeSelector nodes, Path folder, SpoolLimits limits) {
        this(
                deployment,
                nodes,
                folder,
                limits,
                SourceSettings.of(
                        "received",
                        deployment.mode() == Deployment.Mode.SENTINEL,
                        System::currentTimeMillis,
                        PsyncName.DEFAULT));
    }

    Received(
            Deployment deployment,
            PsyncSource.NodeSelector nodes,
            Path folder,
            SpoolLimits limits,
            SourceSettings settings) {
        spool = Spool.open(folder, limits);
        source = new PsyncSource(new ServerLinkOpener(deployment), loops.next(), nodes, spool, settings, this);
        source.start();
    }

    Received(String uri, LocalServer server, Path folder) {
        this(Deployment.parse(uri), () -> at(server), folder, LARGE);
    }

    public static NodeAddress at(LocalServer server) {
        return new NodeAddress(server.host(), server.port());
    }

    @Override
    public void onFullCopyStarted(Generation generation, Generation former, NodeAddress node, String why) {
        copies.add(generation);
        reported.add("copy: " + why);
    }

    @Override
    public void onSnapshotReceived(Generation generation) {
        reported.add("arrived");
    }

    @Override
    public void onStreamResumed(Generation generation, NodeAddress node) {
        reported.add("continued");
    }

    @Override
    public void onDisconnected(Message why) {
        reported.add("disconnected: " + why);
    }

    @Override
    public void onRefused(Message why) {
        reported.add("refused: " + why);
    }

    @Override
    public void onPaused(Message why) {
        reported.add("waiting: " + why);
    }

    @Override
    public void onStopped(String why) {
        reported.add("stopped: " + why);
    }

    public static void until(String what, Callable<Boolean> condition) {
        await(what)
                .atMost(Duration.ofSeconds(60))
                .pollInterval(Duration.ofMillis(10))
                .until(condition);
    }

    long times(String beginning) {
        return reported.stream().filter(text -> text.startsWith(beginning)).count();
    }

    /** Waits until the snapshot of the first generation outlasts its process. */
    static void awaitSnapshotOnDisk(Path folder) {
        Path first = folder.resolve("generation-000001");
        until(
                "the snapshot on the disk",
                () -> Files.exists(first.resolve("record"))
                        && SpoolRecord.read(first).snapshotBytes() >= 0);
    }

    void awaitTold(String beginning, long times) {
        until(times + " times '" + beginning + "' in " + reported, () -> times(beginning) >= times);
    }

    Generation current() {
        Generation current = spool.current();
        assertThat(current).as("a generation; told %s", reported).isNotNull();
        return current;
    }

    /** Waits until all that a server has is in the spool, in the same history. */
    Generation awaitCaughtUp(LocalServer server) {
        until("all of " + server + " in the spool", () -> {
            Generation current = spool.current();
            String info = String.valueOf(server.command("INFO", "replication"));
            return current != null
                    && info.contains("master_replid:" + current.replicationId())
                    && info.contains("master_repl_offset:" + current.endOffset() + "\r\n");
        });
        return current();
    }

    /** All units of a generation, which have to cover it without a gap. */
    static List<ReplicationUnit> units(Generation generation) {
        List<ReplicationUnit> units = new ArrayList<>();
        long start = generation.origin().offset();
        CommandStream commands = new CommandStream(
                generation.stream(), start, generation.origin().database(), CommandStream.MAX_BULK_BYTES);
        AtomicLong at = new AtomicLong(start);
        // The spool grows without a writer too: the server sends pings, and deletes keys that expire.
        until("the last unit ends where the spool does", () -> {
            for (ReplicationUnit unit = commands.next(0); unit != null; unit = commands.next(0)) {
                assertThat(unit.startOffset()).isEqualTo(at.getAndSet(unit.endOffset()));
                units.add(unit);
            }
            return at.get() == generation.endOffset();
        });
        return units;
    }

    /** How often a command came. */
    static long count(List<ReplicationUnit> units, String... words) {
        return units.stream().mapToLong(unit -> count(unit, words)).sum();
    }

    private static long count(ReplicationUnit unit, String... words) {
        long found = 0;
        for (int i = 0; i < unit.commandCount(); i++) {
            RespCommand command = unit.command(i);
            boolean same = command.argCount() >= words.length;
            for (int j = 0; same && j < words.length; j++) {
                same = command.text(j).equalsIgnoreCase(words[j]);
            }
            found += same ? 1 : 0;
        }
        return found;
    }

    static byte[] bytes(SnapshotFile snapshot) throws IOException, InterruptedException {
        byte[] all = new byte[(int) snapshot.length()];
        ByteBuffer into = ByteBuffer.wrap(all);
        while (into.hasRemaining()) {
            assertThat(snapshot.read(into.position(), into)).isPositive();
        }
        assertThat(snapshot.read(all.length, ByteBuffer.allocate(1))).isEqualTo(-1);
        return all;
    }

    static SnapshotFile snapshot(Generation generation) {
        SnapshotFile snapshot = generation.snapshot();
        assertThat(snapshot).isNotNull();
        assertThat(snapshot.isComplete()).isTrue();
        return snapshot;
    }

    @Override
    public void close() {
        source.close();
        spool.close();
        loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).syncUninterruptibly();
    }
}
