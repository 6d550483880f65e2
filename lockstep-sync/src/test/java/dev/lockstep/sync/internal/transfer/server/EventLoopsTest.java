package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.EventLoop;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EventLoopsTest {

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 4, 7, 8})
    void theBusyConnectionsOfShardsAreSpreadWhateverEachShardOpens(int linksOfAShard) {
        try (EventLoops loops = new EventLoops("spread", 8)) {
            Map<EventLoop, Integer> busy = new HashMap<>();
            for (int link = 0; link < 24 * linksOfAShard; link++) {
                busy.merge(loops.forLink(), link % linksOfAShard == 0 ? 1 : 0, Integer::sum);
            }
            assertThat(busy.values()).hasSize(8).allMatch(shards -> shards <= 24 / 4);
        }
    }
}
