package dev.lockstep.sync.internal.verify.content;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.internal.verify.side.ServerTraits;
import dev.lockstep.sync.internal.verify.side.StreamedReply;
import dev.lockstep.sync.verify.Part;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** What is asked about one key, answered by hand: a real server cannot be made to return an element twice. */
class KeyReadStateTest {

    private static final ServerTraits TRAITS = new ServerTraits(true, false, true, true, true);
    private static final ReadBudget ONE_PAGE = new ReadBudget(1, 1, 0);
    private static final HashKey KEY = new HashKey(3, 4);

    private final List<String> asked = new ArrayList<>();

    private KeyReadState<ValueDigest> read(List<List<Object>> pages, long length) {
        KeyReadState<ValueDigest> reading =
                KeyReadState.of(new byte[] {'k'}, KEY, key -> new ValueDigest(key.newHasher()));
        int page = 0;
        for (List<ReadCommand> asks = reading.nextCommands(TRAITS, ONE_PAGE);
                !asks.isEmpty();
                asks = reading.nextCommands(TRAITS, ONE_PAGE)) {
            for (ReadCommand ask : asks) {
                asked.add(ask.commandName());
                switch (ask.commandName()) {
                    case "type" -> answer(ask, "set");
                    case "pexpiretime" -> answer(ask, -1L);
                    case "scard" -> answer(ask, length);
                    case "memory" -> answer(ask, 1_000_000L);
                    case "sscan" -> {
                        int next = (page + 1) % pages.size();
                        answer(ask, List.of(String.valueOf(next), pages.get(page)));
                        page = next;
                    }
                    default -> throw new AssertionError(ask.commandName());
                }
            }
            reading.setServerTime(1, 2);
        }
        return reading;
    }

    private static void answer(ReadCommand ask, Object reply) {
        assertThat(new StreamedReply().read(Unpooled.copiedBuffer(resp(reply), StandardCharsets.UTF_8), ask))
                .isTrue();
    }

    private static String resp(Object reply) {
        if (reply instanceof List<?> list) {
            return "*" + list.size() + "\r\n"
                    + list.stream().map(KeyReadStateTest::resp).collect(Collectors.joining());
        }
        return (reply instanceof Long ? ":" : "+") + reply + "\r\n";
    }

    @Test
    void aScanThatTellsEachMemberOnceIsEnough() {
        KeyReadState<ValueDigest> reading = read(List.of(List.of("a", "b"), List.of(), List.of("c")), 3);
        assertThat(reading.elements().count(Part.VALUE)).isEqualTo(3);
        assertThat(asked).filteredOn("sscan"::equals).hasSize(3);
        assertThat(reading.isComplete()).isTrue();
    }

    @Test
    void theExpiryIsReadDirectlyBeforeTheValue() {
        read(List.of(List.of("a")), 1);
        assertThat(asked).containsExactly("type", "scard", "memory", "pexpiretime", "sscan");
    }

    @Test
    void aMemberThatIsToldTwiceCountsOnce() {
        KeyReadState<ValueDigest> once = read(List.of(List.of("a", "b"), List.of("c")), 3);
        asked.clear();
        KeyReadState<ValueDigest> twice = read(List.of(List.of("a", "b"), List.of("b", "c")), 3);
        assertThat(asked).filteredOn("sscan"::equals).hasSize(4);
        assertThat(twice.elements().sameAs(once.elements())).isTrue();
    }

    @Test
    void aMemberThatIsToldTwiceDoesNotStandInForAnother() {
        KeyReadState<ValueDigest> three = read(List.of(List.of("a", "b"), List.of("c")), 3);
        KeyReadState<ValueDigest> two = read(List.of(List.of("a", "b"), List.of("b")), 2);
        assertThat(two.elements().sameAs(three.elements())).isFalse();
        assertThat(two.elements().count(Part.VALUE)).isEqualTo(2);
    }
}
