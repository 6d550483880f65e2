package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A transaction or blocking command whose reply is read just after another server has become the primary. That race cannot be timed from
 * outside, so the tests hand the call to its shard as the connection does: without a position.
 */
@Tag("long")
class FormerPrimaryReplyIT {

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    @AutoClose
    private final Lockstep client = Lockstep.connect(redis.uri());

    private final AsyncCommand<String, String, String> write = new AsyncCommand<>(new Command<>(
            CommandType.SET,
            new StatusOutput<>(StringCodec.UTF8),
            new CommandArgs<>(StringCodec.UTF8).addKey("price").addValue("new")));

    private Call callOn(View<String, String> view) {
        return new Call(write, EncodedRequest.of(write), CommandTraits.of(write), Call.NO_CLUSTER, view.policy(), 0);
    }

    private ShardRoute shard() {
        return client.primary().core().routes.shards().get(0);
    }

    @Test
    void theKeyOfItsWriteIsInvalidatedOnThePresentPrimary() {
        client.primary().sync().mset(Map.of("price", "old", "other", "kept"));

        shard().lostWrites.recordWrite(callOn(client.primary().repairing(RepairPolicy.INVALIDATE)), null);

        assertThat(client.primary().sync().get("price")).isNull();
        assertThat(client.primary().sync().get("other")).isEqualTo("kept");
    }

    @Test
    void aDurableWriteIsNotConfirmed() {
        shard().groupCommit
                .awaitConfirmation(callOn(client.primary().writing(Durability.replicas(1))), null, write::complete, 0);

        assertThatThrownBy(() -> write.getNow(null)).hasCauseInstanceOf(NotDurableException.class);
    }
}
