package dev.lockstep.sync;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.format.internal.rdb.MadeSnapshots;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Snapshots of releases that tests cannot start, copied to the server of {@code -Dlockstep.server-bin}. The source is a Redis 7.0
 * whose snapshot gets another magic and more keys on its way.
 */
@Tag("long")
class NewTypesIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    private final LocalDeployment source =
            LocalRedis.standalone().embeddedServer().config("rdbchecksum", "no").start();
    private final LocalDeployment target = LocalRedis.standalone().start();
    private final List<String> warnings = new CopyOnWriteArrayList<>();

    @TempDir
    Path spool;

    @AfterEach
    void stop() {
        source.close();
        target.close();
    }

    private void copy(String magic, byte[] keys, UnaryOperator<SyncSettings> options) throws Exception {
        source.primary().command("SET", "behind", "1");
        try (Between between = new Between(
                        source.primary().port(), () -> Between.AS_IT_IS, () -> ModulesIT.adding(magic, keys));
                Sync sync = options.apply(
                                Sync.from(Deployment.parse("redis://127.0.0.1:" + between.port() + Copies.SLOW))
                                        .to(Copying.patient(target))
                                        .spool(spool)
                                        .listener(Releases.collecting(warnings)))
                        .start()) {
            Copies.awaitInStep(sync, BOUND);
        }
        assertThat(ask("GET behind")).isEqualTo("1");
    }

    /** Expects that the copy stops with these words, and has written no key. */
    private void refused(String magic, byte[] keys, UnaryOperator<SyncSettings> options, String... words) {
        assertThatThrownBy(() -> copy(magic, keys, options))
                .isInstanceOf(SyncException.class)
                .hasMessageContainingAll(words);
        assertThat(ask("KEYS [^l]*")).isEqualTo("[]");
    }

    private String ask(String line) {
        return String.valueOf(target.primary().command(line.split(" ", -1)));
    }

    @Test
    void hashesGetTheNamesOfTheirTemplates() throws Exception {
        copy("REDIS0015", MadeSnapshots.templates(), settings -> settings);
        for (String key : List.of("h29", "h29-names", "h30", "h31", "h32")) {
            assertThat(ask("HGETALL " + key)).as(key).isEqualTo("[a, x, bb, 7]");
        }
    }

    @Test
    void aBlessedKeyIsCopiedWithAWarning() throws Exception {
        copy("REDIS0017", MadeSnapshots.blessed(), settings -> settings);
        assertThat(ask("GET blessed")).isEqualTo("v");
        assertThat(Long.parseLong(ask("PTTL blessed"))).isBetween(1L, MadeSnapshots.LATER);
        assertThat(warnings).singleElement().asString().contains("BLESS");
    }

    @Test
    void aBitmapBecomesAString() throws Exception {
        copy("REDIS0017", MadeSnapshots.bitmap(), settings -> settings);
        assertThat(ask("STRLEN bits")).isEqualTo("" + MadeSnapshots.BITMAP_BYTES);
        assertThat(ask("BITCOUNT bits")).isEqualTo("" + (2 + 4 + 2 * 8192));
        assertThat(Stream.of(1, 300, 65_544, 65_547, 196_608, 196_609, 262_137))
                .allMatch(offset -> ask("GETBIT bits " + offset).equals("1"));
    }

    @ParameterizedTest
    @CsvSource({"REDIS0017, 34", "REDIS0017, 35", "VALKEY082, 24"})
    void membersLoseTheirTimesOnlyIfThatIsAllowed(String magic, int type) throws Exception {
        byte[] set = MadeSnapshots.key(type);
        refused(
                magic,
                set,
                settings -> settings,
                "key 'k'",
                "(RDB type " + type + ")",
                "--lose member-expiry",
                "--exclude");
        copy(magic, set, settings -> settings.lose("member-expiry"));
        assertThat(ask("SORT k ALPHA")).isEqualTo("[a, b]");
        assertThat(warnings).singleElement().asString().contains("--lose member-expiry");
    }

    @ParameterizedTest
    @CsvSource({"REDIS0014, 28, an array", "VALKEY081, 23, a path hash", "REDIS0013, 243, module metadata"})
    void whatHasNoOlderFormIsRefusedUnlessItIsLeftOut(String magic, int code, String what) throws Exception {
        assumeFalse(Releases.knows(target, "XCFGSET"), "The target may know it");
        refused(magic, MadeSnapshots.key(code), settings -> settings, "key 'k'", what, "--exclude");
        copy(magic, MadeSnapshots.key(code), settings -> settings.exclude("k"));
        assertThat(ask("EXISTS k")).isEqualTo("0");
    }

    @Test
    void aPackedFileIsCalledOne() {
        refused("VCS\1\0\0\0\0\0", new byte[0], settings -> settings, "compressed format of Valkey");
    }

    @ParameterizedTest
    @CsvSource({"VALKEY081, 242, a command embedded in the snapshot", "REDIS0017, 36, type byte 36"})
    void aByteThatHidesItsLengthIsNamed(String magic, int code, String what) {
        refused(magic, new byte[] {(byte) code, 1, 'k', 0}, settings -> settings, what);
    }

    @Test
    void aStreamOfRedis86IsCopied() throws Exception {
        copy("REDIS0013", key(StreamsIT.OF_8_6), settings -> settings);
        assertThat(ask("XRANGE k - +")).isEqualTo("[[1-1, [f, v]], [1-2, [f, w]]]");
        assertThat(ask("XPENDING k g")).isEqualTo("[1, 1-1, 1-1, [[c, 1]]]");
        assertThat(warnings).isEmpty();
    }

    @Test
    void aStreamLosesItsDuplicateIdsOnlyIfThatIsAllowed() throws Exception {
        assumeFalse(Releases.knows(target, "XCFGSET"), "The target keeps them");
        byte[] stream = key(StreamsIT.WITH_IDMP);
        refused("REDIS0014", stream, settings -> settings, "key 'k'", "--lose duplicate-ids");
        copy("REDIS0014", stream, settings -> settings.lose("duplicate-ids"));
        assertThat(ask("XLEN k")).isEqualTo("3");
        assertThat(warnings).singleElement().asString().contains("--lose duplicate-ids");
    }

    /** A snapshot has the key k between the type and the value of a payload, and lacks its footer. */
    private static byte[] key(String dumped) {
        String payload = new String(Base64.getDecoder().decode(dumped), ISO_8859_1);
        return (payload.charAt(0) + "\1k" + payload.substring(1, payload.length() - 10)).getBytes(ISO_8859_1);
    }
}
