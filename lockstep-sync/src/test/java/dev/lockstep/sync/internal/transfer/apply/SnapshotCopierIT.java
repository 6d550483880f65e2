package dev.lockstep.sync.internal.transfer.apply;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.rdb.FileSnapshot;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.transfer.server.RateLimiter;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerLinkOpener;
import dev.lockstep.sync.internal.transfer.source.Received;
import dev.lockstep.sync.internal.transfer.target.LargeKeyFailures;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import dev.lockstep.sync.internal.transfer.target.RequestBudget;
import dev.lockstep.sync.internal.transfer.target.SlotRouting;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.Throttle;
import dev.lockstep.topology.Deployment;
import io.netty.channel.EventLoopGroup;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A snapshot copied by a connection that others use as well. */
class SnapshotCopierIT {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Throttle UNLIMITED =
            new Throttle(new RateLimiter(0, System::nanoTime), new RateLimiter(0, System::nanoTime));
    /** As many keys as there are between two marks, with the large one: a mark is the last thing that happens. */
    private static final int SMALL_KEYS = SnapshotCopier.KEYS_PER_PROGRESS_REPORT - 1;

    private final EventLoopGroup loops = ServerLinkOpener.loops("snapshot-copy", 1);

    @AfterEach
    void end() {
        loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).syncUninterruptibly();
    }

    @Test
    void whatIsAskedBetweenKeysDoesNotComeIntoTheMiddleOfALargeOne() throws Exception {
        try (LocalDeployment source =
                        LocalRedis.standalone().config("rdbcompression", "no").start();
                LocalDeployment target = LocalRedis.standalone().start();
                TargetNode outlet = new TargetNode(
                        Received.at(target.primary()),
                        new RequestBudget(new MemoryBudget(8 << 20)),
                        System::nanoTime,
                        TIMEOUT,
                        UNLIMITED,
                        new LargeKeyFailures())) {
            source.primary().command("SETRANGE", "large", String.valueOf(2 * RdbSplitter.DEFAULT_WINDOW_BYTES), "end");
            source.primary().command("EVAL", "for i = 1, " + SMALL_KEYS + " do redis.call('SET', i, i) end", "0");
            source.primary().command("SAVE");
            outlet.setLink(new ServerLinkOpener(Deployment.parse(target.uri()))
                    .open(loops, outlet.address(), "test", outlet)
                    .join());
            List<CompletableFuture<Reply>> asked = new ArrayList<>();
            try (FileSnapshot snapshot =
                    new FileSnapshot(source.directory().resolve("node-1").resolve("dump.rdb"))) {
                new SnapshotCopier(
                                snapshot,
                                new To(outlet),
                                new RdbFormat(10),
                                16,
                                KeySelection.ALL,
                                Set.of(),
                                warning -> {})
                        .run(0, new SnapshotCopier.Callbacks() {
                            @Override
                            public boolean acceptKey(int database, ByteBuffer key) {
                                return true;
                            }

                            @Override
                            public void onAcknowledged(long place) {
                                asked.add(outlet.link().call(RespCommand.of("PING")));
                            }
                        });
            }
            assertThat(asked)
                    .isNotEmpty()
                    .allSatisfy(answer -> assertThat(answer.join().toString()).contains("PONG"));
            assertThat(target.primary().command("DBSIZE")).isEqualTo(SMALL_KEYS + 1L);
        }
    }

    /** A target that is one server. */
    private record To(TargetNode outlet) implements SlotRouting {
        @Override
        public boolean isSharded() {
            return false;
        }

        @Override
        public TargetNode nodeOf(int slot) {
            return outlet;
        }

        @Override
        public Iterable<TargetNode> all() {
            return List.of(outlet);
        }
    }
}
