package dev.lockstep.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The client's own threads stand still, as in a container with a small share of a core. */
@Tag("long")
@Timeout(120)
class StalledProcessIT {

    /** Stalls its event loop for longer than the connect timeout: before the handshake, and before the first question after it. */
    private static final class Stalling extends ChannelOutboundHandlerAdapter {
        private boolean begun;
        private boolean asked;

        @Override
        public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) throws Exception {
            boolean asks = message instanceof ByteBuf bytes
                    && bytes.toString(ISO_8859_1).contains("replication");
            if (!begun || (asks && !asked)) {
                Thread.sleep(2_500);
            }
            begun = true;
            asked |= asks;
            super.write(context, message, promise);
        }
    }

    @ParameterizedTest(name = "TLS: {0}")
    @ValueSource(booleans = {false, true})
    void aSlowHandshakeIsNotBegunAgain(boolean tls) {
        List<Channel> opened = new CopyOnWriteArrayList<>();
        NettyCustomizer stalling = new NettyCustomizer() {
            @Override
            public void afterChannelInitialized(Channel channel) {
                opened.add(channel);
                channel.pipeline().addFirst(new Stalling());
            }
        };
        try (LocalDeployment redis = LocalRedis.standalone().tls(tls).start();
                NetworkThreads threads = NetworkThreads.start(2, stalling);
                Lockstep cache = Lockstep.builder(Deployment.parse(redis.uri()).toBuilder()
                                .timeout(Duration.ofSeconds(2))
                                .build())
                        .clientResources(threads.resources())
                        .connect()) {
            assertThat(cache.primary().within(Duration.ofMinutes(1)).sync().incr("counter"))
                    .isEqualTo(1);
            assertThat(opened).isNotEmpty().allMatch(Channel::isOpen);
        }
    }

    @Test
    void aWriteDoesNotFailAsAReadWhileTheTimerStandsStill() throws Exception {
        CompletableFuture<Void> stands = new CompletableFuture<>();
        CompletableFuture<Void> goesOn = new CompletableFuture<>();
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep cache = Lockstep.connect(redis.uri());
                Exclusive<String, String> own = cache.exclusive()) {
            var hurried = cache.primary().within(Duration.ofMillis(100)).sync();
            own.connection().setTimeout(Duration.ofMillis(100));
            redis.primary().pause();
            try {
                cache.primary().within(Duration.ofSeconds(2)).async().get("key").whenComplete((none, timeout) -> {
                    stands.complete(null);
                    goesOn.join();
                });
                stands.get(30, SECONDS);

                assertThatThrownBy(() -> hurried.incr("counter")).isInstanceOf(OutcomeUnknownException.class);
                assertThatThrownBy(() -> own.sync().incr("counter")).isInstanceOf(OutcomeUnknownException.class);
                assertThatThrownBy(() -> hurried.get("counter"))
                        .isExactlyInstanceOf(RedisCommandTimeoutException.class);
            } finally {
                goesOn.complete(null);
            }
        }
    }
}
