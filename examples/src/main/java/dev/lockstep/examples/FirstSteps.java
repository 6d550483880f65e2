package dev.lockstep.examples;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Durability;
import dev.lockstep.client.Lockstep;
import dev.lockstep.client.Session;
import dev.lockstep.client.SessionToken;
import dev.lockstep.client.View;
import dev.lockstep.nearcache.NearCache;
import dev.lockstep.nearcache.NearCacheSpec;
import java.io.PrintStream;
import java.time.Duration;

/** The first code of the README: write, read from any copy, hand a session over. */
public final class FirstSteps {

    private FirstSteps() {}

    /** Takes the URI of a deployment, such as the first line of {@code lockstep up sentinel}. */
    public static void main(String[] args) {
        run(args[0], System.out);
    }

    static void run(String uri, PrintStream out) {
        // [readme]
        // uri: redis-sentinel://127.0.0.1:26379#mymaster
        try (Lockstep cache = Lockstep.connect(uri)) {
            cache.primary().sync().set("foo", "bar");
            out.println(cache.replica().sync().get("foo")); // always bar, never an older value
        }
        // [/readme]
        try (Lockstep cache = Lockstep.connect(uri)) {
            // [readme]
            // This write returns once a replica has it too.
            cache.primary().writing(Durability.replicas(1)).sync().incr("orders");
            // [/readme]

            // [readme]
            Session alice = cache.newSession();
            alice.primary().sync().set("cart:alice", "3 apples");
            String token = alice.token().toString();

            // In another process:
            Session continued = cache.newSession(SessionToken.parse(token));
            out.println(continued.replica().sync().get("cart:alice")); // 3 apples
            // [/readme]
        }
    }

    /** What the manual shows of views and near caches. */
    static void views(String uri, PrintStream out) {
        try (Lockstep cache = Lockstep.connect(uri)) {
            // [readme]
            // This view sees every acknowledged write that is older than 50 ms.
            View<String, String> recent = cache.session().reading(Consistency.boundedStaleness(Duration.ofMillis(50)));
            out.println(recent.sync().get("foo")); // bar
            // [/readme]

            // [readme]
            var near = NearCache.over(cache.session(), NearCacheSpec.entries(100_000));
            out.println(near.get("foo")); // bar
            // [/readme]
        }
    }
}
