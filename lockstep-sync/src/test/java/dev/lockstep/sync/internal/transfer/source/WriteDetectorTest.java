package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.transfer.source.WriteDetector.CounterSample;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WriteDetectorTest {

    /** From words such as {@code set=1 changes=1}. With {@code hidden=1} the server shows no calls. */
    private static CounterSample reading(String text) {
        Map<String, Long> words = new HashMap<>(Map.of("info", 1L));
        for (String word : text.strip().split(" +", -1)) {
            words.put(word.split("=", -1)[0], Long.valueOf(word.split("=", -1)[1]));
        }
        Map<String, Long> calls = new HashMap<>(words);
        calls.keySet().removeAll(List.of("changes", "saved", "saves", "saving", "old"));
        return new CounterSample(
                words.containsKey("hidden") ? Map.of() : calls,
                words.getOrDefault("changes", -1L),
                words.getOrDefault("saved", 0L),
                words.getOrDefault("saves", 0L),
                words.containsKey("saving"),
                words.containsKey("old"));
    }

    /** Each letter is the verdict on the time between two readings: W for a write. */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            a write, and a read          | changes=0; set=1 changes=1; set=1 get=1 changes=1                          | W-
            a poll, and one with a job   | changes=0; brpop=1 changes=0; brpop=2 changes=1                            | -W
            a write that changes nothing | changes=0; set=1 changes=1; set=2 changes=1                                | W-
            a change by no known command | changes=0; changes=1                                                       | W
            the sum that PFCOUNT keeps   | changes=0; pfcount=1 changes=1; pfcount=2 changes=3                        | -W
            a transaction of Redis 6.0   | old=1 changes=0; old=1 exec=1 changes=1; old=1 exec=2 set=1 changes=2      | -W
            the same, within a reading   | old=1 changes=0; old=1 exec=1 changes=0; old=1 exec=1 changes=1; old=1 exec=1 changes=2 | --W
            one of a later release       | changes=0; exec=1 changes=1                                                | W
            a write within a reading     | changes=0; lpop=1 changes=0; lpop=1 pfcount=1 changes=1                    | -W
            changes that are a constant  | changes=7; set=1 changes=7; set=1 lpop=1 changes=7; set=1 lpop=1 changes=7 | WW-
            hidden changes               | get=1; lpop=1; lpop=1                                                      | W-
            hidden calls                 | hidden=1 changes=5; hidden=1 changes=5; hidden=1 changes=6                 | -W
            hidden calls, and a save     | hidden=1 changes=5; hidden=1 changes=0 saved=1                             | W
            calls that were reset        | set=9; set=1                                                               | W
            the same, but no change      | set=9 changes=9; set=1 changes=9                                           | -
            a save without a call        | changes=5; changes=0 saved=1                                               | -
            a save that may hide a job   | changes=0; lpop=1 changes=0 saved=1                                        | W
            the same, in the same second | changes=0; lpop=1 changes=0 saves=1                                        | W
            a save seen while it runs    | changes=5; lpop=1 changes=5 saves=1 saving=1; lpop=2 changes=0 saves=1 saved=1 | --
            a job before that save ends  | changes=1 saving=1; lpop=1 changes=1 saved=1                               | W
            """)
    void aCallIsAWriteUnlessTheChangesSpeakAgainstIt(String what, String readings, String verdicts) {
        List<CounterSample> all = Stream.of(readings.split(";", -1))
                .map(WriteDetectorTest::reading)
                .toList();
        WriteDetector counts = new WriteDetector(all.get(0));
        StringBuilder found = new StringBuilder();
        all.stream().skip(1).forEach(next -> found.append(counts.next(next).written() ? 'W' : '-'));
        assertThat(found).hasToString(verdicts);
    }

    @Test
    void writesAreKnownWithoutTheServersDescription() {
        assertThat(List.of("set", "xgroup|create", "blpop", "spop", "flushall", "function|load"))
                .allMatch(WriteDetector::isKnownToWrite);
        assertThat(List.of("get", "dump", "multi", "exec", "select", "ping", "info", "eval", "config|get"))
                .noneMatch(WriteDetector::isKnownToWrite);
    }

    @Test
    void pollsAreTheCommandsThatTake() {
        assertThat("lpop brpop blmove brpoplpush bzpopmin blmpop zremrangebyscore xreadgroup xautoclaim".split(" "))
                .allMatch(WriteDetector::isConsumingCommand);
        assertThat("set lpush xadd incr expire flushall".split(" ")).noneMatch(WriteDetector::isConsumingCommand);
    }
}
