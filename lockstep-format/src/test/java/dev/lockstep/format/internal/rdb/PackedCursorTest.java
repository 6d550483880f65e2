package dev.lockstep.format.internal.rdb;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PackedCursorTest {

    private static List<String> entries(PackedCursor packed) {
        List<String> entries = new ArrayList<>();
        while (packed.hasNext()) {
            entries.add(new String(packed.next(), UTF_8));
        }
        return entries;
    }

    private static List<String> read(byte[] listpack) {
        return entries(PackedCursor.listpack(listpack));
    }

    @Test
    void everyFormOfAnEntryIsRead() {
        long[] numbers = {
            0,
            127,
            128,
            -1,
            4095,
            -4096,
            4096,
            32767,
            -32768,
            32768,
            8388607,
            -8388608,
            8388608,
            -2147483648,
            2147483648L,
            Long.MAX_VALUE,
            Long.MIN_VALUE
        };
        int[] lengths = {0, 1, 63, 64, 125, 126, 127, 128, 4095, 4096, 16_376, 16_377, 16_378, 16_379, 40_000};
        ListpackBytes listpack = new ListpackBytes();
        List<String> expected = new ArrayList<>();
        for (int i = 0; i < Math.max(numbers.length, lengths.length); i++) {
            if (i < numbers.length) {
                listpack.number(numbers[i]);
                expected.add("" + numbers[i]);
            }
            if (i < lengths.length) {
                listpack.text("x".repeat(lengths[i]));
                expected.add("x".repeat(lengths[i]));
            }
        }
        assertThat(read(listpack.bytes())).isEqualTo(expected);
        assertThat(read(new ListpackBytes().bytes())).isEmpty();
    }

    @Test
    void damageIsTold() {
        byte[] listpack =
                new ListpackBytes().text("some").number(300).number(1 << 30).bytes();
        for (int length = 0; length < listpack.length; length++) {
            byte[] cut = Arrays.copyOf(listpack, length);
            assertThatThrownBy(() -> read(cut)).isInstanceOf(RdbDamageException.class);
        }
        byte[] longer = Arrays.copyOf(listpack, listpack.length + 1);
        assertThatThrownBy(() -> read(longer)).isInstanceOf(RdbDamageException.class);
        for (String hex : new String[] {"f000000080", "f0ffffffff", "f5", "bf", "ef"}) {
            byte[] entry = java.util.HexFormat.of().parseHex("000000000000" + hex + "ff");
            assertThatThrownBy(() -> read(entry)).isInstanceOf(RdbDamageException.class);
        }
    }

    @Test
    void noiseNeverReachesOutOfBounds() {
        Random random = new Random(5);
        int read = 0;
        for (int i = 0; i < 50_000; i++) {
            byte[] noise = new byte[6 + random.nextInt(12)];
            random.nextBytes(noise);
            noise[noise.length - 1] = (byte) 255;
            try {
                read(noise);
                read++;
            } catch (RdbDamageException e) {
                assertThat(e).hasMessageContaining("listpack");
            }
        }
        assertThat(read).isBetween(1, 49_999);
    }
}
