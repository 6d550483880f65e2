package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.TransactionResult;
import io.lettuce.core.api.sync.RedisCommands;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** New credentials for connections that are in use. */
@SuppressWarnings("deprecation") // users have such providers
class CredentialsIT {

    /** As those of cloud vendors are. */
    private static final class Tokens implements RedisCredentialsProvider {
        private final Sinks.Many<RedisCredentials> given = Sinks.many().replay().latest();

        void give(String user) {
            given.tryEmitNext(RedisCredentials.just(user, "pw")).orThrow();
        }

        @Override
        public Mono<RedisCredentials> resolveCredentials() {
            return credentials().next();
        }

        @Override
        public boolean supportsStreaming() {
            return true;
        }

        @Override
        public Flux<RedisCredentials> credentials() {
            return given.asFlux();
        }
    }

    @Test
    void aTransactionIsNotDisturbedByThem() {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            for (String user : new String[] {"one", "two"}) {
                redis.primary().command("ACL", "SETUSER", user, "on", ">pw", "~*", "&*", "+@all");
            }
            Tokens tokens = new Tokens();
            tokens.give("one");
            Deployment deployment = Deployment.builder(Deployment.Mode.STANDALONE)
                    .seed("127.0.0.1", redis.primary().port())
                    .credentials(tokens)
                    .build();
            try (Lockstep cache = Lockstep.builder(deployment).connect();
                    Exclusive<String, String> own = cache.exclusive()) {
                RedisCommands<String, String> commands = own.sync();
                assertThat(commands.aclWhoami()).isEqualTo("one");
                commands.multi();
                commands.set("a", "1");

                tokens.give("two");
                await().until(() -> cache.primary().sync().aclWhoami().equals("two"));
                commands.incr("a");
                commands.get("a");
                TransactionResult result = commands.exec();

                assertThat(result).containsExactly("OK", 2L, "2");
                await().until(() -> commands.aclWhoami().equals("two"));
            }
        }
    }
}
