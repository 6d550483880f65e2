package dev.lockstep.local;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The commands of a typical application: sessions that expire, rate limits, locks, a queue of jobs, streams with groups, and one hot
 * sorted set of 200,000 members. Send them with any client, to a server or a cluster. Not thread-safe.
 */
public final class SampleLoad {
    /* Keys with a short TTL are only overwritten, never incremented. When this load is copied to another deployment, an increment could
     * arrive there just after the key has expired. */

    /** The large sorted set. One write in 25 changes it. */
    public static final String HOT_KEY = "ranking";

    private static final int MEMBERS = 200_000;
    private static final int MEMBERS_PER_ZADD = 1_000;
    private static final int STREAMS = 20;
    private static final int MAX_STREAM_LENGTH = 500;
    private static final int ACK_LAG_ENTRIES = 10;
    private static final int SESSIONS = 1_000;
    private static final int USERS = 100;
    private static final String GROUP = "workers";
    private static final String CONSUMER = "worker";
    private static final String QUIET_STREAM = "events:quiet";
    private static final String WAITING_JOBS = "{jobs}:waiting";
    private static final String RUNNING_JOBS = "{jobs}:running";
    private static final String RATE_LIMIT_SCRIPT =
            "redis.call('INCR', KEYS[1]) return redis.call('EXPIRE', KEYS[1], 600)";
    private static final String TAKE_JOB_SCRIPT =
            "redis.call('LTRIM', KEYS[2], 0, 9) return redis.call('RPOPLPUSH', KEYS[1], KEYS[2])";

    /**
     * One Redis command.
     *
     * @param words its name and its arguments
     * @param key the key by which a cluster client routes it
     */
    public record Command(List<String> words, String key) {
        public Command {
            words = List.copyOf(words);
        }
    }

    private final RandomGenerator random;
    private final long[] lastEntryIds = new long[STREAMS];
    private long serial;

    /** @param random decides all commands */
    public SampleLoad(RandomGenerator random) {
        this.random = random;
    }

    private static Command command(String key, Object... words) {
        return new Command(Stream.of(words).map(String::valueOf).toList(), key);
    }

    /** The setup commands, to be sent first: they create the sorted set, and the streams with their groups. */
    public static List<Command> first() {
        return first(MEMBERS);
    }

    /** As {@link #first()}, with the given initial size of the sorted set, for a quick trial. */
    public static List<Command> first(int members) {
        List<Command> commands = new ArrayList<>();
        for (int from = 0; from < members; from += MEMBERS_PER_ZADD) {
            List<String> words = new ArrayList<>(List.of("ZADD", HOT_KEY));
            for (int member = from; member < Math.min(members, from + MEMBERS_PER_ZADD); member++) {
                words.add(String.valueOf(member));
                words.add("player:" + member);
            }
            commands.add(new Command(words, HOT_KEY));
        }
        for (int i = 0; i <= STREAMS; i++) {
            String stream = i < STREAMS ? "events:" + i : QUIET_STREAM;
            commands.add(command(stream, "XGROUP", "CREATE", stream, GROUP, "$", "MKSTREAM"));
            commands.add(command(stream, "XGROUP", "CREATECONSUMER", stream, GROUP, CONSUMER));
        }
        return commands;
    }

    /** The next write. A few of them find nothing to change. */
    public Command nextWrite() {
        int roll = random.nextInt(100);
        if (roll < 4) {
            return command(HOT_KEY, "ZINCRBY", HOT_KEY, 1 + random.nextInt(100), "player:" + random.nextInt(MEMBERS));
        } else if (roll < 50) {
            return userWrite();
        } else if (roll < 60) {
            return command(WAITING_JOBS, "LPUSH", WAITING_JOBS, "job " + serial++);
        } else if (roll < 70) {
            return command(WAITING_JOBS, "EVAL", TAKE_JOB_SCRIPT, 2, WAITING_JOBS, RUNNING_JOBS);
        } else if (roll < 99) {
            return streamWrite(random.nextInt(STREAMS));
        }
        return readGroup(QUIET_STREAM);
    }

    private Command userWrite() {
        String session = sessionKey(random.nextInt(SESSIONS));
        String limit = "limit:" + random.nextInt(USERS);
        String lock = "lock:" + random.nextInt(USERS);
        int ttlSeconds = random.nextBoolean() ? 1 + random.nextInt(4) : 1_800;
        return switch (random.nextInt(10)) {
            case 0, 1, 2, 3 ->
                command(session, "SET", session, ("user " + serial++ + " ").repeat(10), "EX", ttlSeconds);
            case 4 -> command(session, "DEL", session);
            case 5, 6, 7 -> command(limit, "EVAL", RATE_LIMIT_SCRIPT, 1, limit);
            case 8 -> command(lock, "SET", lock, serial++, "NX", "PX", 2_000);
            default -> command(lock, "DEL", lock);
        };
    }

    private static String sessionKey(int number) {
        return "session:" + number;
    }

    /** The worker acknowledges an entry late, and misses some, so entries stay pending. */
    private Command streamWrite(int number) {
        String stream = "events:" + number;
        return switch (random.nextInt(4)) {
            case 0, 1 ->
                command(
                        stream,
                        "XADD",
                        stream,
                        "MAXLEN",
                        MAX_STREAM_LENGTH,
                        ++lastEntryIds[number] + "-1",
                        "event",
                        serial++);
            case 2 -> readGroup(stream);
            default -> {
                long entry = Math.max(0, lastEntryIds[number] - ACK_LAG_ENTRIES);
                yield command(stream, "XACK", stream, GROUP, entry + "-1", entry + 1 + "-1", entry + 2 + "-1");
            }
        };
    }

    private static Command readGroup(String stream) {
        return command(stream, "XREADGROUP", "GROUP", GROUP, CONSUMER, "COUNT", 5, "STREAMS", stream, ">");
    }

    /** The next read: a GET of a session. */
    public Command nextRead() {
        String session = sessionKey(random.nextInt(SESSIONS));
        return command(session, "GET", session);
    }

    /** The commands of an idle consumer. Each blocks for 100 ms, and changes nothing. */
    public static List<Command> polls() {
        String queue = "{jobs}:urgent";
        return List.of(
                command(queue, "BRPOP", queue, "0.1"),
                command(
                        QUIET_STREAM,
                        "XREADGROUP",
                        "GROUP",
                        GROUP,
                        CONSUMER,
                        "BLOCK",
                        100,
                        "STREAMS",
                        QUIET_STREAM,
                        ">"));
    }

    /** Every key to which a write may give a time of expiry. */
    public static List<String> expiringKeys() {
        return Stream.concat(
                        IntStream.range(0, SESSIONS).mapToObj(SampleLoad::sessionKey),
                        IntStream.range(0, USERS).boxed().flatMap(user -> Stream.of("limit:" + user, "lock:" + user)))
                .toList();
    }
}
