package dev.lockstep.topology;

import static dev.lockstep.topology.Watched.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.internal.NetworkThreads;
import dev.lockstep.topology.internal.observe.TopologyMonitor;
import io.lettuce.core.resource.Transports;
import io.netty.channel.EventLoopGroup;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class TopologyMonitorIT {

    private static Deployment of(LocalDeployment servers) {
        return Deployment.parse(servers.uri()).toBuilder()
                .heartbeat(Duration.ofMillis(100))
                .socketTimeout(Duration.ofMillis(1_500))
                .build();
    }

    private static EventLoopGroup eventLoops(NetworkThreads network) {
        return network.resources().eventLoopGroupProvider().allocate(Transports.eventLoopGroupClass());
    }

    private static boolean answers(TopologyWatcher watcher) {
        return watcher.seen().shards().stream().flatMap(Shard::nodes).anyMatch(Node::reachable);
    }

    @Test
    void one_thread_serves_all_deployments_and_a_frozen_one_holds_no_other_up() {
        Set<Thread> threads = ConcurrentHashMap.newKeySet();
        AtomicInteger reports = new AtomicInteger();
        try (LocalDeployment frozen = LocalRedis.standalone().start();
                LocalDeployment well = LocalRedis.standalone().start();
                NetworkThreads network = NetworkThreads.start(2);
                TopologyMonitor monitor = new TopologyMonitor(network)) {
            TopologyWatcher first = monitor.watch(of(frozen), report -> threads.add(Thread.currentThread()), null);
            monitor.watch(
                    of(well),
                    report -> {
                        threads.add(Thread.currentThread());
                        reports.incrementAndGet();
                    },
                    null);
            until("an answer", () -> answers(first));

            frozen.primary().pause();
            until("silence", () -> !answers(first));
            int before = reports.get();
            until("more answers of the other", () -> reports.get() > before + 2);
        }
        assertThat(threads).singleElement().matches(thread -> !thread.isAlive());
    }

    @Test
    void a_stall_of_the_own_network_threads_makes_no_server_look_silent() {
        List<Topology> changes = new CopyOnWriteArrayList<>();
        AtomicInteger reports = new AtomicInteger();
        try (LocalDeployment servers = LocalRedis.standalone().start();
                NetworkThreads network = NetworkThreads.start(2);
                TopologyMonitor monitor = new TopologyMonitor(network)) {
            TopologyWatcher watcher = monitor.watch(of(servers), report -> reports.incrementAndGet(), null);
            until("a primary", () -> watcher.current().version() > 0 && reports.get() > 2);
            watcher.addListener((before, after) -> changes.add(after));

            AtomicInteger stalled = new AtomicInteger(2);
            eventLoops(network)
                    .forEach(thread -> thread.submit(() -> {
                        Thread.sleep(3_500); // longer than the time after which a probe gives its connection up
                        return stalled.decrementAndGet();
                    }));
            until("the end of the stall", () -> stalled.get() == 0);
            int before = reports.get();
            until("answers again", () -> reports.get() > before + 2);

            assertThat(changes).isEmpty();
        }
    }

    @Test
    void a_caller_learns_that_blocked_threads_and_not_the_servers_keep_it_waiting() {
        CompletableFuture<Void> goOn = new CompletableFuture<>();
        try (LocalDeployment servers = LocalRedis.standalone().start();
                NetworkThreads network = NetworkThreads.start(2);
                TopologyMonitor monitor = new TopologyMonitor(network)) {
            eventLoops(network).forEach(thread -> thread.execute(goOn::join));
            try {
                TopologyWatcher watcher = monitor.watch(of(servers), report -> {}, null);

                assertThatThrownBy(
                                () -> watcher.awaitPrimary(Duration.ofSeconds(1).toNanos()))
                        .isInstanceOf(TopologyException.class)
                        .hasMessageContaining("has been stalled for 1 s")
                        .hasMessageNotContaining("Check that the addresses");
            } finally {
                goOn.complete(null);
            }
        }
    }

    @Test
    void a_caller_does_not_wait_for_ever_for_a_watcher_that_was_closed() {
        try (LocalDeployment servers = LocalRedis.standalone().start();
                NetworkThreads network = NetworkThreads.start(2)) {
            Deployment deployment = of(servers);
            servers.primary().pause();
            TopologyWatcher watcher;
            try (TopologyMonitor monitor = new TopologyMonitor(network)) {
                watcher = monitor.watch(deployment, report -> {}, null);
            }
            assertThatThrownBy(watcher::awaitPrimary)
                    .isInstanceOf(TopologyException.class)
                    .hasMessageContaining("was closed");
        }
    }
}
