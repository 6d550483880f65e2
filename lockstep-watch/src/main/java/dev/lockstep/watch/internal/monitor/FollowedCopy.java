package dev.lockstep.watch.internal.monitor;

import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.internal.io.Http;
import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState.CopyView;
import dev.lockstep.watch.internal.model.WatchState.MemberView;
import dev.lockstep.watch.internal.monitor.CopyMembers.Answer;
import java.io.IOException;
import java.net.HttpURLConnection;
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

/** One running copy under watch: asks the {@code CopyServer} of each of its members, one round of questions at a time. */
public final class FollowedCopy {

    /** The path at which {@code sync} serves its {@link CopyState}. */
    public static final String PATH = "/api/v1/copy";

    private static final Duration TIMEOUT = Duration.ofSeconds(2);
    private static final String NO_SYNC = "its answer is not that of a sync";

    private final String name;
    private final List<URI> urls;
    private final Supplier<@Nullable String> token;
    private final CopyRules rules;
    private final AtomicReferenceArray<Answer> answers;
    private final AtomicBoolean asking = new AtomicBoolean();
    private volatile CopyView view;

    public FollowedCopy(
            String name, List<URI> urls, Supplier<@Nullable String> token, Duration mostLag, List<Issue> stored) {
        this.name = name;
        this.urls = List.copyOf(urls);
        this.token = token;
        this.rules = new CopyRules(name, mostLag);
        this.answers = new AtomicReferenceArray<>(urls.size());
        this.view = view(false, stored, null, List.of());
    }

    public CopyView view() {
        return view;
    }

    public void duty(Executor threads, Clock clock) {
        if (asking.compareAndSet(false, true)) {
            AtomicInteger open = new AtomicInteger(urls.size());
            IntStream.range(0, urls.size())
                    .forEach(place -> threads.execute(() -> {
                        answers.set(place, answer(urls.get(place), answers.get(place)));
                        if (open.decrementAndGet() == 0) {
                            try {
                                judge(clock.millis());
                            } finally {
                                asking.set(false);
                            }
                        }
                    }));
        }
    }

    private Answer answer(URI url, @Nullable Answer before) {
        try {
            return new Answer(url.toString(), ask(url), null);
        } catch (IOException
                | RuntimeException e) { // whatever went wrong, the last answer must not pass for the present
            String why = e instanceof UnknownHostException ? "its host name does not resolve" : e.getMessage();
            return new Answer(url.toString(), before == null ? null : before.state(), String.valueOf(why));
        }
    }

    private void judge(long now) {
        List<Issue> before = view.findings();
        List<Answer> all =
                IntStream.range(0, urls.size()).mapToObj(answers::get).toList();
        List<MemberView> members = CopyMembers.of(all);
        Answer first = all.get(0);
        CopyState state = members.isEmpty() && first.silence() == null ? first.state() : CopyMembers.together(members);
        if (state != null && CopyMembers.isComplete(members)) {
            view = view(true, rules.answered(state, before, now), state, members);
        } else {
            List<Issue> issues = members.isEmpty()
                    ? rules.silent(first.url() + ": " + first.silence(), before, now)
                    : rules.incomplete(members, state, before, now);
            view = view(false, issues, state == null ? view.state() : state, members);
        }
    }

    private CopyView view(boolean reached, List<Issue> issues, @Nullable CopyState state, List<MemberView> members) {
        String health = Issue.health(Issue.worst(issues));
        return new CopyView(name, urls.get(0).toString(), health, reached, issues, List.of(), state, members);
    }

    private CopyState ask(URI url) throws IOException {
        HttpReply reply = Http.get(URI.create(url.toString().replaceFirst("/+$", "") + PATH), token.get(), TIMEOUT);
        if (reply.status() < 0) { // no HTTP
            throw new IOException(NO_SYNC);
        }
        if (reply.status() != HttpURLConnection.HTTP_OK) {
            throw new IOException(
                    reply.status() == HttpURLConnection.HTTP_UNAUTHORIZED
                            ? "it wants a token. Give watch the same --token-file as the copy"
                            : "it answers with status " + reply.status() + ", expected the --listen address of a sync");
        }
        try {
            CopyState state = Json.MAPPER.readValue(reply.body(), CopyState.class);
            if (state == null) {
                throw new IOException(NO_SYNC);
            }
            return state;
        } catch (JacksonException e) {
            throw new IOException(NO_SYNC, e);
        }
    }
}
