package dev.lockstep.sync.internal.copy.keywise;

import static dev.lockstep.format.internal.command.Resp.ascii;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.internal.copy.keywise.WrittenValueDigests.Change;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A write is skipped only if the same value was the last to be put in place. */
class WrittenValueDigestsTest {

    private static DatabaseKey key(int number) {
        return DatabaseKey.of(number % 2, ascii("key" + number / 2));
    }

    @Test
    void agreesWithAMapWhileItGrowsAndShrinks() {
        WrittenValueDigests digests = new WrittenValueDigests(1 << 20, new SipHash(1, 2));
        Map<Integer, String> last = new HashMap<>();
        Random random = new Random(1);
        for (int step = 0; step < 50_000; step++) {
            int number = random.nextInt(4_000);
            String value = "v" + random.nextInt(2);
            if (random.nextInt(3) == 0) {
                assertThat(digests.remove(key(number))).isEqualTo(last.remove(number) != null);
            } else {
                String before = last.put(number, value);
                assertThat(digests.put(key(number), ascii(value), -1, 0))
                        .isEqualTo(before == null ? Change.NEW : before.equals(value) ? Change.NONE : Change.BYTES);
            }
        }
    }

    @Test
    void tellsLengthFromExpiryAndAdmitsWhatFoundNoRoom() {
        WrittenValueDigests digests = new WrittenValueDigests(0, new SipHash(1, 2));
        digests.put(key(0), ascii("a"), 1_000, 2);
        assertThat(digests.put(key(0), ascii("a"), 1_002, 2)).isEqualTo(Change.NONE);
        assertThat(digests.put(key(0), ascii("a"), 1_004, 2)).isEqualTo(Change.EXPIRY);
        assertThat(digests.put(key(0), ascii("ab"), 1_004, 2)).isEqualTo(Change.LENGTH);

        IntStream.range(1, 2_000).forEach(number -> digests.put(key(number), ascii("a"), -1, 0));
        assertThat(digests.put(key(1), ascii("a"), -1, 0)).isEqualTo(Change.NONE);
        assertThat(digests.put(key(1_999), ascii("a"), -1, 0)).isEqualTo(Change.UNKNOWN);
    }

    @Test
    void aKeyThatBecomesPersistentAfterItsExpiryWasForgottenIsWritten() {
        WrittenValueDigests digests = new WrittenValueDigests(0, new SipHash(1, 2));
        digests.put(key(0), ascii("a"), 1_000, 2);
        digests.forgetExpiry(key(0));

        assertThat(digests.put(key(0), ascii("a"), -1, 2)).isEqualTo(Change.EXPIRY);
        assertThat(digests.put(key(0), ascii("a"), -1, 2)).isEqualTo(Change.NONE);
    }
}
