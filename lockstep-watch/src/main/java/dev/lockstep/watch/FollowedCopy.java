package dev.lockstep.watch;

import dev.lockstep.watch.WatchState.CopyView;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.UnknownHostException;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/** One running copy under watch: asks its {@link CopyServer}, one question at a time. */
final class FollowedCopy {

    private static final Duration TIMEOUT = Duration.ofSeconds(2);
    private static final String NO_SYNC = "its answer is not that of a sync";

    private final String name;
    private final URI url;
    private final Supplier<@Nullable String> token;
    private final CopyRules rules;
    private final AtomicBoolean asking = new AtomicBoolean();
    private volatile CopyView view;

    FollowedCopy(String name, URI url, Supplier<@Nullable String> token, Duration mostLag, List<Issue> stored) {
        this.name = name;
        this.url = url;
        this.token = token;
        this.rules = new CopyRules(name, mostLag);
        this.view = view(false, stored, null);
    }

    CopyView view() {
        return view;
    }

    void duty(Executor threads, Clock clock) {
        if (asking.compareAndSet(false, true)) {
            threads.execute(() -> {
                try {
                    look(clock);
                } finally {
                    asking.set(false);
                }
            });
        }
    }

    private void look(Clock clock) {
        List<Issue> before = view.findings();
        try {
            CopyState state = ask();
            view = view(true, rules.answered(state, before, clock.millis()), state);
        } catch (IOException
                | RuntimeException e) { // whatever went wrong, the last answer must not pass for the present
            String why = e instanceof UnknownHostException ? "its host name does not resolve" : e.getMessage();
            view = view(false, rules.silent(url + ": " + why, before, clock.millis()), view.state());
        }
    }

    private CopyView view(boolean reached, List<Issue> issues, @Nullable CopyState state) {
        return new CopyView(name, url.toString(), Issue.health(Issue.worst(issues)), reached, issues, List.of(), state);
    }

    private CopyState ask() throws IOException {
        HttpReply reply =
                Http.get(URI.create(url.toString().replaceFirst("/+$", "") + CopyState.PATH), token.get(), TIMEOUT);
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
