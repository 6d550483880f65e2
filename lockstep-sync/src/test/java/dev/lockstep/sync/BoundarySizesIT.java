package dev.lockstep.sync;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.RespSocket;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Verify;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A differential test: {@link BoundaryData} is copied in each way, backed up and restored, and then read from both sides with ordinary
 * commands. It runs between each pair of the tests' own server and those of {@code -Dlockstep.server-bins=FILE,FILE}. The last of them
 * is also a cluster target. {@code -Dlockstep.boundaries.seed} gives other data.
 */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD)
class BoundarySizesIT {

    private static final Duration BOUND = Duration.ofMinutes(3);
    private static final long SEED = Long.getLong("lockstep.boundaries.seed", 1);
    private static final String LAST_KEY = "last";

    private static final List<LocalDeployment> targets = new ArrayList<>();

    @TempDir
    Path folder;

    private static List<LocalRedis> releases(Supplier<LocalRedis> plan) {
        return Stream.concat(
                        Stream.of(plan.get()),
                        Stream.of(System.getProperty("lockstep.server-bins", "").split(",", -1))
                                .filter(file -> !file.isBlank())
                                .map(file -> plan.get().serverBin(Path.of(file))))
                .toList();
    }

    static IntStream sources() {
        return IntStream.range(0, releases(LocalRedis::standalone).size());
    }

    @BeforeAll
    static void startTargets() {
        releases(LocalRedis::standalone).forEach(plan -> targets.add(plan.start()));
        List<LocalRedis> clusters =
                releases(() -> LocalRedis.cluster().shards(3).replicas(0));
        targets.add(clusters.get(clusters.size() - 1).start());
    }

    @AfterAll
    static void stopTargets() {
        targets.forEach(LocalDeployment::close);
        targets.clear();
    }

    @ParameterizedTest
    @MethodSource("sources")
    void everyTargetGetsWhatTheSourceHas(int release) throws Exception {
        try (LocalDeployment source =
                        releases(LocalRedis::standalone).get(release).start();
                BoundaryData data = new BoundaryData(source, SEED + release)) {
            data.writeEncodings("snapshot:");
            data.writeBuffers("snapshot:");
            Path backupFolder = folder.resolve("backup");
            List<Sync> copies = new ArrayList<>();
            try (RunningBackup backup = new RunningBackup(RunningBackup.of(source, backupFolder), backupFolder)) {
                backup.awaitMoment();
                for (LocalDeployment target : targets) {
                    copies.add(Copies.inStep(copy(source, target, Way.PSYNC), BOUND));
                }
                data.restoreCopies("restored:");
                data.writeBuffers("stream:");
                source.primary().command("SET", LAST_KEY, "1");
                backup.awaitMoment();
                for (int i = 0; i < targets.size(); i++) {
                    awaitLastKey(copies.get(i), targets.get(i));
                }
                assertThat(source.primary().calls("dump"))
                        .as("no repair hides a fault")
                        .isEqualTo(data.dumps());
            } finally {
                copies.forEach(Sync::close);
            }
            Map<String, Digest> expected = read(source);
            for (LocalDeployment target : targets) {
                assertEqual(expected, source, target, "by PSYNC");

                Copies.inStep(copy(source, target, Way.KEY_BY_KEY), BOUND).close();
                assertEqual(expected, source, target, "key by key");

                target.flushAll();
                Restore.latest(backupFolder)
                        .to(Copying.patient(target))
                        .with(settings -> settings.lose("field-expiry"))
                        .run();
                assertEqual(expected, source, target, "restored");
            }
            LocalDeployment sameRelease = targets.get(release);
            assertThat(Verify.between(Copying.patient(source), Copying.patient(sameRelease))
                            .run()
                            .differences())
                    .isEmpty();
        }
    }

    private SyncSettings copy(LocalDeployment source, LocalDeployment target, Way way) {
        target.flushAll();
        return Sync.from(Copying.patient(source))
                .to(Copying.patient(target))
                .spool(folder.resolve(way + "-" + targets.indexOf(target)))
                .lose("field-expiry")
                .way(way);
    }

    private static void awaitLastKey(Sync copy, LocalDeployment target) throws InterruptedException {
        Copies.awaitInStep(copy, BOUND);
        await().atMost(BOUND).until(() -> Copies.count(target, LAST_KEY) == 1);
        Copies.awaitInStep(copy, BOUND);
    }

    /** @param fieldExpiry the reply to HPEXPIRETIME; empty if there is none */
    private record Digest(String type, boolean expires, long content, String fieldExpiry) {

        Digest withoutFieldExpiry() {
            return new Digest(type, expires, content, "");
        }
    }

    private static void assertEqual(
            Map<String, Digest> ofSource, LocalDeployment source, LocalDeployment target, String how) {
        String pair = source.serverVersion() + " to " + target.serverVersion() + " at " + target.uri() + ", " + how
                + ", seed " + SEED;
        Map<String, Digest> expected = new HashMap<>(ofSource);
        Map<String, Digest> actual;
        try {
            actual = read(target);
        } catch (RuntimeException e) {
            throw new AssertionError(
                    pair + ": the target cannot be read\n"
                            + target.primaries().get(0).logTail(20),
                    e);
        }
        if (!Releases.knows(source, "HPEXPIREAT") || !Releases.knows(target, "HPEXPIREAT")) {
            expected.replaceAll((key, digest) -> digest.withoutFieldExpiry());
            actual.replaceAll((key, digest) -> digest.withoutFieldExpiry());
        }
        assertThat(Stream.concat(expected.keySet().stream(), actual.keySet().stream())
                        .filter(key -> !Objects.equals(expected.get(key), actual.get(key)))
                        .map(key -> key + ": " + actual.get(key) + " instead of " + expected.get(key))
                        .limit(10))
                .as(pair)
                .isEmpty();
        assertThat(target.primaries()).as(pair).allMatch(LocalServer::isAlive);
    }

    private static Map<String, Digest> read(LocalDeployment deployment) {
        Map<String, Digest> digests = new HashMap<>();
        for (LocalServer primary : deployment.primaries()) {
            try (RespSocket server = new RespSocket(primary.port())) {
                for (Object name : (List<?>) server.ok("KEYS", "*")) {
                    byte[] key = (byte[]) name;
                    if (!new String(key, ISO_8859_1).startsWith("lockstep:ck:")) {
                        digests.put(KeyText.excerpt(key) + " " + hash(key), read(server, key));
                    }
                }
            }
        }
        return digests;
    }

    /** Also reads backwards, since only that uses the content of a listpack's backlens. */
    private static Digest read(RespSocket server, byte[] key) {
        String type = (String) call(server, "TYPE", key);
        long content = switch (type) {
            case "string" -> hash(call(server, "GET", key));
            case "list" ->
                hash(List.of(call(server, "LRANGE", key, "0", "-1"), call(server, "LRANGE", key, "-3", "-3")));
            case "set" -> hashUnordered(call(server, "SMEMBERS", key), 1);
            case "zset" -> hash(call(server, "ZREVRANGE", key, "0", "-1", "WITHSCORES"));
            case "hash" -> hashUnordered(call(server, "HGETALL", key), 2);
            case "stream" ->
                hash(List.of(call(server, "XRANGE", key, "-", "+"), call(server, "XREVRANGE", key, "+", "-")));
            default -> throw new AssertionError("Cannot read a " + type);
        };
        Object fieldExpiry = type.equals("hash") ? call(server, "HPEXPIRETIME", key, "FIELDS", "1", "expiring") : null;
        return new Digest(
                type,
                (Long) call(server, "PTTL", key) > 0,
                content,
                fieldExpiry instanceof List<?> times ? times.toString() : "");
    }

    private static Object call(RespSocket server, String command, byte[] key, String... arguments) {
        List<byte[]> words = new ArrayList<>(List.of(command.getBytes(ISO_8859_1), key));
        Stream.of(arguments).forEach(argument -> words.add(argument.getBytes(ISO_8859_1)));
        return server.call(RespCommand.of(words.toArray(byte[][]::new)));
    }

    private static long hashUnordered(Object reply, int groupSize) {
        List<?> elements = (List<?>) reply;
        long sum = 0;
        for (int i = 0; i < elements.size(); i += groupSize) {
            long group = hash(elements.subList(i, i + groupSize));
            sum += group * (group >>> 29 | 1);
        }
        return sum;
    }

    private static long hash(Object reply) {
        if (reply instanceof byte[] bytes) {
            CRC32C crc = new CRC32C();
            crc.update(bytes);
            return (long) bytes.length << 32 | crc.getValue();
        }
        long hash = 1;
        for (Object element : (List<?>) reply) {
            hash = hash * 0x9E3779B97F4A7C15L + hash(element);
        }
        return hash;
    }
}
