package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.Failures;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.internal.io.Http;
import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState.CopyView;
import dev.lockstep.watch.internal.model.WatchState.MemberView;
import dev.lockstep.watch.internal.monitor.CopyMembers.PollResult;
import java.io.IOException;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.UnknownHostException;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/** Monitors one copy by polling the {@code StatusServer} of each of its members, one round at a time. */
public final class CopyMonitor {

    /** The path at which {@code sync} serves its {@link CopyState}. */
    public static final String PATH = "/api/v1/copy";

    private static final Duration TIMEOUT = Duration.ofSeconds(2);
    private static final Message NOT_A_SYNC_MESSAGE = Message.of("watch.copy.not-sync");

    private final String name;
    private final List<URI> urls;
    private final Supplier<@Nullable String> token;
    private final CopyRules rules;

    private final AtomicReferenceArray<PollResult> results;
    private final AtomicBoolean polling = new AtomicBoolean();
    private volatile CopyView view;

    public CopyMonitor(
            String name, List<URI> urls, Supplier<@Nullable String> token, Duration maxLag, List<Issue> stored) {
        this.name = name;
        this.urls = List.copyOf(urls);
        this.token = token;
        this.rules = new CopyRules(name, maxLag);
        this.results = new AtomicReferenceArray<>(urls.size());
        this.view = view(/* reached= */ false, stored, null, List.of());
    }

    public CopyView view() {
        return view;
    }

    /** Polls all URLs in parallel, unless a round is still running. The last poll to finish updates the view. */
    public void poll(Executor executor, Clock clock) {
        if (polling.compareAndSet(false, true)) {
            AtomicInteger remaining = new AtomicInteger(urls.size());
            IntStream.range(0, urls.size())
                    .forEach(index -> executor.execute(() -> {
                        results.set(index, pollUrl(urls.get(index), results.get(index)));
                        if (remaining.decrementAndGet() == 0) {
                            try {
                                evaluate(clock.millis());
                            } finally {
                                polling.set(false);
                            }
                        }
                    }));
        }
    }

    private PollResult pollUrl(URI url, @Nullable PollResult before) {
        try {
            return new PollResult(url.toString(), fetchState(url), null);
        } catch (IOException | RuntimeException e) { // after any failure, the old state must not appear current
            return new PollResult(url.toString(), before == null ? null : before.state(), describe(e));
        }
    }

    private static Message describe(Exception failure) {
        if (failure instanceof UnknownHostException) {
            return Message.of("watch.copy.unknown-host");
        }
        if (failure instanceof SocketTimeoutException) {
            return Message.of("watch.copy.timeout");
        }
        return failure instanceof ConnectException && "Connection refused".equals(failure.getMessage())
                ? Message.of("watch.copy.refused")
                : Message.from(failure);
    }

    private void evaluate(long nowMillis) {
        List<Issue> before = view.findings();
        List<PollResult> all =
                IntStream.range(0, urls.size()).mapToObj(results::get).toList();
        List<MemberView> members = CopyMembers.of(all);
        PollResult first = all.getFirst();
        // The member list is empty for a copy of one process, whose state is then used directly.
        CopyState state = members.isEmpty() && first.error() == null ? first.state() : CopyMembers.aggregate(members);
        if (state != null && CopyMembers.isComplete(members)) {
            view = view(/* reached= */ true, rules.evaluate(state, before, nowMillis), state, members);
        } else {
            List<Issue> issues = members.isEmpty()
                    ? rules.evaluateUnreachable(first.url(), first.error(), before, nowMillis)
                    : rules.evaluateIncomplete(members, state, before, nowMillis);
            view = view(/* reached= */ false, issues, state == null ? view.state() : state, members);
        }
    }

    private CopyView view(boolean reached, List<Issue> issues, @Nullable CopyState state, List<MemberView> members) {
        String health = Issue.health(Issue.worstRank(issues));
        return new CopyView(name, urls.getFirst().toString(), health, reached, issues, List.of(), state, members);
    }

    /** @throws Failures.InvalidInput if the URL responds, but not with the state of a copy */
    private CopyState fetchState(URI url) throws IOException {
        HttpReply reply = Http.get(URI.create(url.toString().replaceFirst("/+$", "") + PATH), token.get(), TIMEOUT);
        if (reply.status() < 0) { // no HTTP
            throw new Failures.InvalidInput(NOT_A_SYNC_MESSAGE, null);
        }
        if (reply.status() != HttpURLConnection.HTTP_OK) {
            throw new Failures.InvalidInput(
                    reply.status() == HttpURLConnection.HTTP_UNAUTHORIZED
                            ? Message.of("watch.copy.token")
                            : Message.of("watch.copy.status", reply.status()),
                    null);
        }
        try {
            CopyState state = Json.MAPPER.readValue(reply.body(), CopyState.class);
            if (state == null) {
                throw new Failures.InvalidInput(NOT_A_SYNC_MESSAGE, null);
            }
            return state;
        } catch (JacksonException e) {
            throw new Failures.InvalidInput(NOT_A_SYNC_MESSAGE, e);
        }
    }
}
