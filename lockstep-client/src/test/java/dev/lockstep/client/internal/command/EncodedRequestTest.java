package dev.lockstep.client.internal.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.client.NotSentException;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class EncodedRequestTest {

    private static Command<String, String, String> command(CommandType type, CommandArgs<String, String> args) {
        return new Command<>(type, new StatusOutput<>(StringCodec.UTF8), args);
    }

    private static CommandArgs<String, String> args() {
        return new CommandArgs<>(StringCodec.UTF8);
    }

    private static String wire(EncodedRequest request) {
        ByteBuf buffer = Unpooled.buffer();
        request.writeTo(buffer);
        return buffer.toString(StandardCharsets.UTF_8);
    }

    @Test
    void requestsOfOneThreadHaveNothingInCommonWhateverTheirSize() {
        List<EncodedRequest> requests = new ArrayList<>();
        List<String> expected = new ArrayList<>();
        for (int size : new int[] {3, 900, 100_000, 2, 5_000, 1}) {
            String value = "ä".repeat(size);
            requests.add(EncodedRequest.of(
                    command(CommandType.SET, args().addKey("k").addValue(value))));
            expected.add("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + 2 * size + "\r\n" + value + "\r\n");
        }
        assertThat(requests.stream().map(EncodedRequestTest::wire).toList()).isEqualTo(expected);
    }

    @Test
    void aCodecMayEncodeAnotherCommandMeanwhile() {
        List<EncodedRequest> inner = new ArrayList<>();
        StringCodec calling = new StringCodec(StandardCharsets.UTF_8) {
            @Override
            public void encodeValue(String value, ByteBuf target) {
                inner.add(EncodedRequest.of(command(CommandType.GET, args().addKey("other"))));
                super.encodeValue(value, target);
            }
        };
        EncodedRequest outer = EncodedRequest.of(
                command(CommandType.SET, new CommandArgs<>(calling).addKey("k").addValue("v")));
        assertThat(wire(outer)).isEqualTo("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n");
        assertThat(inner)
                .singleElement()
                .satisfies(request -> assertThat(wire(request)).isEqualTo("*2\r\n$3\r\nGET\r\n$5\r\nother\r\n"));
    }

    @Test
    void writesTheSameBytesEachTime() {
        EncodedRequest request =
                EncodedRequest.of(command(CommandType.SET, args().addKey("k").addValue("välue")));
        assertThat(wire(request)).isEqualTo("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$6\r\nvälue\r\n");
        assertThat(wire(request)).isEqualTo(wire(request));
        assertThat(request.length()).isEqualTo(wire(request).getBytes(StandardCharsets.UTF_8).length);
    }

    @Test
    void takesValuesOfAnySize() {
        String large = "x".repeat(5_000_000);
        EncodedRequest request =
                EncodedRequest.of(command(CommandType.SET, args().addKey("k").addValue(large)));
        assertThat(wire(request)).endsWith("$5000000\r\n" + large + "\r\n");
    }

    @Test
    void hashesTheKeyAloneWhateverTheCommand() {
        String key = "a key with 12 letters, and more than ten";
        int hash = key.hashCode(); // the same polynomial, as long as it is ASCII
        assertThat(EncodedRequest.of(command(CommandType.GET, args().addKey(key)))
                        .keyHash())
                .isEqualTo(hash);
        assertThat(EncodedRequest.of(command(CommandType.SET, args().addKey(key).addValue("v")))
                        .keyHash())
                .isEqualTo(hash);
        assertThat(EncodedRequest.of(command(CommandType.GET, args().add(key))).keyHash())
                .isEqualTo(hash);
        assertThat(EncodedRequest.of(command(CommandType.GET, args().addKey("")))
                        .keyHash())
                .isZero();
        assertThat(EncodedRequest.of(command(CommandType.PING, args())).keyHash())
                .isZero();
    }

    @Test
    void knowsTheSlotsOfItsKeys() {
        EncodedRequest request = EncodedRequest.of(command(
                CommandType.MGET, args().addKey("{user1}:cart").addKey("a").addKey("välue")));
        assertThat(request.firstSlot()).isEqualTo(SlotHash.getSlot("user1"));
        assertThat(request.arguments().stream().map(KeySlot::of))
                .containsExactly(SlotHash.getSlot("user1"), SlotHash.getSlot("a"), SlotHash.getSlot("välue"));
        assertThat(request.argumentStrings()).hasSize(3).contains("{user1}:cart", "a");
        assertThat(EncodedRequest.of(command(CommandType.PING, args())).firstSlot())
                .isEqualTo(-1);
        assertThat(wire(EncodedRequest.of(CommandType.MGET, request.arguments())))
                .isEqualTo(wire(request));
    }

    @Test
    void whatCannotBeEncodedWasNotSent() {
        StringCodec broken = new StringCodec() {
            @Override
            public void encodeValue(String value, ByteBuf target) {
                throw new IllegalStateException("no");
            }
        };
        var command =
                command(CommandType.SET, new CommandArgs<>(broken).addKey("k").addValue("secret"));
        assertThatThrownBy(() -> EncodedRequest.of(command))
                .isInstanceOf(NotSentException.class)
                .hasMessageStartingWith("SET was not sent: its arguments cannot be encoded")
                .hasMessageNotContaining("secret");
    }
}
