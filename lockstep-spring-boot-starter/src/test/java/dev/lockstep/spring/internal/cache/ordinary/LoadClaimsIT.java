package dev.lockstep.spring.internal.cache.ordinary;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.Link;
import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** How long a caller waits for a claim, and when the release of one checks its holder. */
class LoadClaimsIT {

    private static final byte[] KEY = "apple".getBytes(UTF_8);
    private static final String CLAIM_KEY = "apple~load";

    private final LocalDeployment redis = LocalRedis.standalone().links(true).start();
    private final LocalServer server = redis.primary();
    private final Link link = redis.clientLink(server);
    private final Lockstep lockstep = Lockstep.connect(redis.uri());
    private final AtomicLong nanos = new AtomicLong();
    private final LoadClaims claims = new LoadClaims(lockstep, lockstep.primary(), UUID.randomUUID(), nanos::get);

    @AfterEach
    void stop() {
        lockstep.close();
        redis.close();
    }

    @Test
    void aYoungClaimIsReleasedByDelAlone() {
        LoadClaims.Claim claim = claim().join();
        advanceMillis(999);
        long gets = server.calls("get");

        claim.release();

        await().until(() -> server.calls("del") == 1);
        assertThat(server.calls("get")).isEqualTo(gets);
        assertThat(server.command("EXISTS", CLAIM_KEY)).isEqualTo(0L);
    }

    @Test
    void anOldClaimIsReleasedByItsHolder() {
        LoadClaims.Claim claim = claim().join();
        server.command("PERSIST", CLAIM_KEY);
        advanceMillis(1000);

        claim.release();

        await().until(() -> server.calls("del") == 1);
        assertThat(server.command("EXISTS", CLAIM_KEY)).isEqualTo(0L);
    }

    @Test
    void anOldClaimChecksItsHolder() {
        LoadClaims.Claim claim = claim().join();
        advanceMillis(1000);
        claimInAnotherPod();

        assertLeavesTheOtherClaim(claim::release);
    }

    @Test
    void theAgeIncludesTheWaitForTheReply() {
        link.cut();
        CompletableFuture<LoadClaims.Claim> pending = claim();
        advanceMillis(1000);
        link.heal();
        LoadClaims.Claim claim = pending.join();
        claimInAnotherPod();

        assertLeavesTheOtherClaim(claim::release);
    }

    @Test
    void aCallerThatGotTheValueOfAnotherPodLeavesItsClaim() {
        claimInAnotherPod();
        server.command("SET", "apple", "1.00");
        LoadClaims.Claim claim = claim().join();

        assertLeavesTheOtherClaim(claim::release);
    }

    @Test
    void aClaimWhoseSetFailedChecksTheHolder() {
        claimInAnotherPod();
        server.command("CONFIG", "SET", "maxmemory", "1");
        LoadClaims.Claim claim = claim().join();
        server.command("CONFIG", "SET", "maxmemory", "0");

        assertLeavesTheOtherClaim(claim::release);
    }

    @Test
    void aSupersededLoadLeavesTheClaimOfItsSuccessor() {
        SharedLoads loads = new SharedLoads(claims);
        SharedLoads.LoadTicket ticket =
                loads.acquire(KEY, 0, value -> true, false).join();
        loads.supersede(KEY);
        await().until(() -> server.calls("del") == 1);
        claimInAnotherPod();

        assertLeavesTheOtherClaim(() -> ticket.complete(null));
    }

    @Test
    void anUnansweredDelIsFollowedByACheckOfTheHolder() {
        LoadClaims.Claim claim = claim().join();
        link.connections().forEach(LinkConnection::holdReplies);
        claim.release();
        await().until(() -> server.calls("del") == 1);
        claimInAnotherPod();

        assertLeavesTheOtherClaim(() -> link.connections().forEach(LinkConnection::reset));
    }

    @Test
    void afterAFailedLoadAllWaitersLoadAndOneStores() {
        SharedLoads loads = new SharedLoads(claims);
        SharedLoads.LoadTicket failing =
                loads.acquire(KEY, 0, value -> true, false).join();
        var waiters = Stream.generate(() -> loads.acquire(KEY, 0, value -> true, false))
                .limit(3)
                .toList();
        assertThat(waiters).noneMatch(CompletableFuture::isDone);

        failing.complete(null);

        assertThat(waiters).allMatch(CompletableFuture::isDone);
        assertThat(waiters).filteredOn(waiter -> !waiter.join().isSuperseded()).hasSize(1);
        loads.supersede(KEY);
        assertThat(waiters).allMatch(waiter -> waiter.join().isSuperseded());
    }

    @Test
    void aWaiterTakesOverALoadThatDoesNotEndAndBothLearnOfAChange() {
        SharedLoads loads = new SharedLoads(claims, Duration.ofMillis(10));
        SharedLoads.LoadTicket overdue =
                loads.acquire(KEY, 0, value -> true, true).join();

        CompletableFuture<SharedLoads.LoadTicket> waiter = loads.acquire(KEY, 0, value -> true, true);
        assertThat(waiter)
                .succeedsWithin(Duration.ofSeconds(20))
                .matches(ticket -> ticket.sharedValue() == null && !ticket.isSuperseded());
        assertThat(overdue.isSuperseded()).isFalse();

        loads.supersede(KEY);
        assertThat(List.of(overdue, waiter.join())).allMatch(SharedLoads.LoadTicket::isSuperseded);
    }

    @Test
    void aCallerDoesNotWaitForASecondHolder() {
        claimInAnotherPod(UUID.randomUUID());
        CompletableFuture<LoadClaims.Claim> waiter = claim();
        await().until(() -> server.calls("set") > 12); // long enough to have checked the holder
        assertThat(waiter).isNotDone();

        claimInAnotherPod(UUID.randomUUID());

        await().until(waiter::isDone);
        assertThat(waiter.join().existingValue()).isNull();
    }

    private CompletableFuture<LoadClaims.Claim> claim() {
        return claims.claim(KEY, 0, value -> true);
    }

    private void advanceMillis(long millis) {
        nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(millis));
    }

    private void claimInAnotherPod(UUID pod) {
        server.command("SET", CLAIM_KEY, "lockstep-load-claim:" + pod + "/1/0");
    }

    private void claimInAnotherPod() {
        server.command("SET", CLAIM_KEY, "another pod");
    }

    private void assertLeavesTheOtherClaim(Runnable release) {
        long gets = server.calls("get");
        release.run();
        await().until(() -> server.calls("get") > gets);
        // The first read waits for the reply to the check, so that the second one follows any DEL.
        lockstep.primary().sync().get(CLAIM_KEY);
        assertThat(lockstep.primary().sync().get(CLAIM_KEY)).isEqualTo("another pod");
    }
}
