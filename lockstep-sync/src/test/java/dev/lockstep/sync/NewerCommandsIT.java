package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The commands of the newest releases in a stream. Those that the server lacks are put into its link in place of a message. */
@Tag("long")
@Timeout(120)
class NewerCommandsIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private final List<String> warnings = new CopyOnWriteArrayList<>();

    private static Between link(LocalDeployment source, PlayedLink made) throws IOException {
        return new Between(source.primary().port(), () -> Between.AS_IT_IS, made::change);
    }

    private static void run(LocalServer server, String commands) {
        commands.lines().forEach(line -> server.command(line.split(" ", -1)));
    }

    private SyncSettings copy(int source, LocalDeployment target) {
        return Sync.from(Deployment.parse("redis://127.0.0.1:" + source + Copies.SLOW))
                .to(Deployment.parse(target.uri()))
                .spool(spool)
                .listener(new SyncListener() {
                    @Override
                    public void leftOut(String what) {
                        warnings.add(what);
                    }
                });
    }

    private static void assertStops(Sync sync, String... words) {
        assertThatThrownBy(() -> sync.await(Duration.ofMillis(20), now -> {}))
                .isInstanceOf(SyncException.class)
                .hasMessageContainingAll(words);
    }

    private static void awaitEnd(LocalDeployment source, LocalDeployment target) {
        source.primary().command("SET", "end", "1");
        Awaitility.await().atMost(BOUND).until(() -> "1".equals(target.primary().command("GET", "end")));
    }

    @Test
    void anOlderTargetGetsWhatItCanHoldOfMadeCommands() throws Exception {
        PlayedLink made = PlayedLink.made(List.of(
                "BITCONVERT bitmap",
                "BITROAROP AND both bitmap other",
                "BLESS SET bitmap NO-EVICT",
                "SADDEX set MEMBERS 2 a b MNX",
                "SPERSIST set MEMBERS 1 a",
                // What HIMPORT SET sends: a hash with its template (type 31, form 15), and no checksum.
                "RESTORE imported 0 \37\1\1\1f\1v\17" + "\0".repeat(9) + " REPLACE",
                "LMOVEM list to LEFT LEFT COUNT 2 OBO",
                "ZMOVEMEMBER sorted to:sorted MEMBERS 1 m"));
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between link = link(source, made)) {
            assumeFalse(Releases.knows(target, "LMOVEM"));
            run(source.primary(), "SET bitmap c\nSET other e\nRPUSH to 2 1\nZADD to:sorted 5 m");
            try (Sync sync = Copies.inStep(copy(link.port(), target), BOUND)) {
                // The target as it would be before the two moves.
                run(target.primary(), "RENAME to list\nRENAME to:sorted sorted");
                made.sendCommands(source.primary());
                awaitEnd(source, target);
                assertThat(target.primary().command("HGET", "imported", "f")).isEqualTo("v");
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> target.primary()
                                .command("EXISTS", "list", "sorted")
                                .equals(0L));
                Copies.awaitInStep(sync, BOUND);

                assertThat(target.primary().command("GET", "both")).isEqualTo("a");
                assertThat(target.primary().command("SCARD", "set")).isEqualTo(2L);
                assertThat(target.primary().command("LRANGE", "to", "0", "-1")).isEqualTo(List.of("2", "1"));
                assertThat(target.primary().command("ZSCORE", "to:sorted", "m")).isEqualTo("5");
                assertThat(warnings).singleElement().asString().contains("BLESS");
            }
        }
    }

    @Test
    void theCopyStopsAtEachLossAndContinuesWithItsOption() throws Exception {
        PlayedLink made =
                PlayedLink.made(List.of("SADDEX set PXAT 99999999999999 MEMBERS 1 a", "PHSET paths p FIELDS 1 f v"));
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between link = link(source, made)) {
            assumeFalse(Releases.knows(target, "SADDEX") || Releases.knows(target, "PHSET"));
            run(source.primary(), "SET paths:old 1");
            try (Sync sync = Copies.inStep(copy(link.port(), target), BOUND)) {
                run(source.primary(), "INCR count");
                made.sendCommands(source.primary());
                run(source.primary(), "INCR count\nSET paths:old 2");
                assertStops(sync, "key 'set'", "a set", "--lose member-expiry");
            }
            assertThat(target.primary().command("MGET", "count", "paths:old")).isEqualTo(List.of("1", "1"));
            assertThat(target.primary().command("EXISTS", "set")).isEqualTo(0L);

            try (Sync sync = copy(link.port(), target).lose("member-expiry").start()) {
                assertStops(sync, "key 'paths'", "a path hash", "--exclude");
            }
            assertThat(warnings).singleElement().asString().contains("--lose member-expiry");

            try (Sync sync = copy(link.port(), target)
                    .lose("member-expiry")
                    .exclude("paths*")
                    .start()) {
                awaitEnd(source, target);
                Copies.awaitInStep(sync, BOUND);
            }
            assertThat(target.primary().command("MGET", "count", "paths:old")).isEqualTo(List.of("2", "1"));
            assertThat(target.primary().command("SMEMBERS", "set")).isEqualTo(List.of("a"));
            assertThat(warnings).anyMatch(warning -> warning.contains("key 'paths:old'"));
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:1");
            assertThatThrownBy(() -> copy(link.port(), target).start()).hasMessageContaining("exclude=paths*");
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '>', textBlock = """
            SPEXPIREAT k 4102444800000 MEMBERS 1 a > a set        > member-expiry    > SPEXPIREAT
            XADD k IDMP p i 1-1 f v                > a stream     > duplicate-ids    > XCFGSET
            XNACK k g FAIL IDS 1 1-1               > a stream     > released-entries > XNACK
            VADD k VALUES 2 1 2 e                  > a vector set >                  > VADD
            PHPATHDEL k p                          > a path hash  >                  > PHSET
            """)
    void aCommandThatTheTargetCannotFollowIsPassedWithTheOptionThatItNames(
            String command, String type, @Nullable String loss, String needs) throws Exception {
        PlayedLink made = PlayedLink.made(List.of(command));
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between link = link(source, made)) {
            assumeFalse(Releases.knows(target, needs));
            SyncSettings settings = copy(link.port(), target);
            run(source.primary(), "INCR count");
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                run(source.primary(), "INCR count");
                made.sendCommands(source.primary());
                run(source.primary(), "INCR count");
                assertStops(sync, "key 'k'", type, loss == null ? "--exclude" : "--lose " + loss);
            }
            assertThat(target.primary().command("GET", "count")).isEqualTo("2");
            try (Sync sync = (loss == null ? settings.exclude("k") : settings.lose(loss)).start()) {
                awaitEnd(source, target);
                Copies.awaitInStep(sync, BOUND);
            }
            assertThat(target.primary().command("GET", "count")).isEqualTo("3");
            assertThat(target.primary().command("EXISTS", "k")).isEqualTo(command.startsWith("XADD") ? 1L : 0L);
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:1");
        }
    }

    @Test
    void theTargetDetectsTheSameDuplicatesAsTheSource() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            assumeTrue(Releases.knows(source, "XIDMPRECORD"));
            try (Sync sync = Copies.inStep(copy(source.primary().port(), target), BOUND)) {
                String[] named = {"XADD", "named", "IDMP", "p", "i", "*", "f", "v"};
                Object id = source.primary().command(named);
                awaitEnd(source, target);
                Copies.awaitInStep(sync, BOUND);
                assertThat(source.primary().calls("DUMP")).isZero();
                assertThat(target.primary().command(named)).isEqualTo(id);

                String[] hashed = {"XADD", "hashed", "IDMPAUTO", "p", "*", "f", "v"};
                id = source.primary().command(hashed);
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() ->
                                target.primary().command("EXISTS", "hashed").equals(1L));
                assertThat(target.primary().command(hashed)).isEqualTo(id);
                assertThat(target.primary().command("XLEN", "hashed")).isEqualTo(1L);
            }
        }
    }

    /** The target is of the release of {@code -Dlockstep.other-server-bin=FILE}, else the Redis 7.0 that comes along. */
    @Test
    void anotherReleaseGetsTheTimesOfFieldsOrLosesThemByName() throws Exception {
        String given = System.getProperty("lockstep.other-server-bin", "");
        LocalRedis other = LocalRedis.standalone();
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        (given.isBlank() ? other.embeddedServer() : other.serverBin(Path.of(given))).start()) {
            assumeTrue(Releases.knows(source, "HSETEX"));
            boolean keepsTimes = Releases.knows(target, "HPEXPIREAT");
            SyncSettings settings = copy(source.primary().port(), target);
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                run(source.primary(), """
                        XADD stream 1-1 f v
                        XGROUP CREATE stream g 0 ENTRIESREAD 0
                        XREADGROUP GROUP g c STREAMS stream >
                        XSETID stream 5-5 ENTRIESADDED 4
                        HSETEX hash FNX PXAT 9999999999999 FIELDS 2 a 1 b 2
                        HPEXPIREAT hash 9999999999998 LT FIELDS 1 b""");
                // No restart once times are applied: the next run would read the hash again, since it never saw their
                // replies.
                if (keepsTimes) {
                    awaitEnd(source, target);
                    Copies.awaitInStep(sync, BOUND);
                } else {
                    assertStops(sync, "key 'hash'", "a hash", "--lose field-expiry");
                }
            }
            if (!keepsTimes) {
                try (Sync sync = settings.lose("field-expiry").start()) {
                    awaitEnd(source, target);
                    Copies.awaitInStep(sync, BOUND);
                }
            }
            assertThat(target.primary().command("HMGET", "hash", "a", "b")).isEqualTo(List.of("1", "2"));
            assertThat(target.primary().command("XPENDING", "stream", "g"))
                    .isEqualTo(source.primary().command("XPENDING", "stream", "g"));
            if (keepsTimes) {
                assertThat(target.primary().command("HPEXPIRETIME", "hash", "FIELDS", "2", "a", "b"))
                        .isEqualTo(List.of(9999999999999L, 9999999999998L));
            }
            assertThat(source.primary().calls("DUMP")).isZero();
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:1");
        }
    }
}
