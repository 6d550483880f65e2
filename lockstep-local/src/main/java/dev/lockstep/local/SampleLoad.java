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
    /* A key that expires soon is only written as a whole. An increment could reach a copy of it just after it has expired there. */

    /** The large sorted set. One write in 25 changes it. */
    public static final String HOT_KEY = "ranking";

    private static final int MEMBERS = 200_000;
    private static final int MEMBERS_AT_ONCE = 1_000;
    private static final int STREAMS = 20;
    private static final int LONGEST_STREAM = 500;
    private static final int ACKNOWLEDGED_AFTER = 10;
    private static final int SESSIONS = 1_000;
    private static final int USERS = 100;
    private static final String GROUP = "workers";
    private static final String CONSUMER = "worker";
    private static final String QUIET_STREAM = "events:quiet";
    private static final String WAITING = "{jobs}:waiting";
    private static final String RUNNING = "{jobs}:running";
    private static final String LIMIT = "redis.call('INCR', KEYS[1]) return redis.call('EXPIRE', KEYS[1], 600)";
    private static final String TAKE_JOB =
            "redis.call('LTRIM', KEYS[2], 0, 9) return redis.call('RPOPLPUSH', KEYS[1], KEYS[2])";

    /**
     * One command.
     *
     * @param words its name and its arguments
     * @param key the one of its words whose slot decides the node
     */
    public record Command(List<String> words, String key) {
        public Command {
            words = List.copyOf(words);
        }
    }

    private final RandomGenerator random;
    private final long[] entries = new long[STREAMS];
    private long serial;

    /** @param random decides all commands */
    public SampleLoad(RandomGenerator random) {
        this.random = random;
    }

    private static Command on(String key, Object... words) {
        return new Command(Stream.of(words).map(String::valueOf).toList(), key);
    }

    /** What to send before all else: these create the sorted set, and the streams with their groups. */
    public static List<Command> first() {
        return first(MEMBERS);
    }

    /** As {@link #first()}, for a quick trial: the sorted set begins with only so many members. */
    public static List<Command> first(int members) {
        List<Command> all = new ArrayList<>();
        for (int from = 0; from < members; from += MEMBERS_AT_ONCE) {
            List<String> words = new ArrayList<>(List.of("ZADD", HOT_KEY));
            for (int member = from; member < Math.min(members, from + MEMBERS_AT_ONCE); member++) {
                words.add(String.valueOf(member));
                words.add("player:" + member);
            }
            all.add(new Command(words, HOT_KEY));
        }
        for (int i = 0; i <= STREAMS; i++) {
            String stream = i < STREAMS ? "events:" + i : QUIET_STREAM;
            all.add(on(stream, "XGROUP", "CREATE", stream, GROUP, "$", "MKSTREAM"));
            all.add(on(stream, "XGROUP", "CREATECONSUMER", stream, GROUP, CONSUMER));
        }
        return all;
    }

    /** The next write. A few of them find nothing to change. */
    public Command nextWrite() {
        int dice = random.nextInt(100);
        if (dice < 4) {
            return on(HOT_KEY, "ZINCRBY", HOT_KEY, 1 + random.nextInt(100), "player:" + random.nextInt(MEMBERS));
        } else if (dice < 50) {
            return ofUsers();
        } else if (dice < 60) {
            return on(WAITING, "LPUSH", WAITING, "job " + serial++);
        } else if (dice < 70) {
            return on(WAITING, "EVAL", TAKE_JOB, 2, WAITING, RUNNING);
        } else if (dice < 99) {
            return ofStreams(random.nextInt(STREAMS));
        }
        return read(QUIET_STREAM);
    }

    private Command ofUsers() {
        String session = session(random.nextInt(SESSIONS));
        String limit = "limit:" + random.nextInt(USERS);
        String lock = "lock:" + random.nextInt(USERS);
        int seconds = random.nextBoolean() ? 1 + random.nextInt(4) : 1_800;
        return switch (random.nextInt(10)) {
            case 0, 1, 2, 3 -> on(session, "SET", session, ("user " + serial++ + " ").repeat(10), "EX", seconds);
            case 4 -> on(session, "DEL", session);
            case 5, 6, 7 -> on(limit, "EVAL", LIMIT, 1, limit);
            case 8 -> on(lock, "SET", lock, serial++, "NX", "PX", 2_000);
            default -> on(lock, "DEL", lock);
        };
    }

    private static String session(int number) {
        return "session:" + number;
    }

    /** The worker acknowledges an entry late, and misses some, so entries stay pending. */
    private Command ofStreams(int number) {
        String stream = "events:" + number;
        return switch (random.nextInt(4)) {
            case 0, 1 ->
                on(stream, "XADD", stream, "MAXLEN", LONGEST_STREAM, ++entries[number] + "-1", "event", serial++);
            case 2 -> read(stream);
            default -> {
                long entry = Math.max(0, entries[number] - ACKNOWLEDGED_AFTER);
                yield on(stream, "XACK", stream, GROUP, entry + "-1", entry + 1 + "-1", entry + 2 + "-1");
            }
        };
    }

    private static Command read(String stream) {
        return on(stream, "XREADGROUP", "GROUP", GROUP, CONSUMER, "COUNT", 5, "STREAMS", stream, ">");
    }

    /** The next read: a GET of a session. */
    public Command nextRead() {
        String session = session(random.nextInt(SESSIONS));
        return on(session, "GET", session);
    }

    /** What a consumer sends that finds no work. Each blocks for 100 ms, and changes nothing. */
    public static List<Command> polls() {
        String queue = "{jobs}:urgent";
        return List.of(
                on(queue, "BRPOP", queue, "0.1"),
                on(QUIET_STREAM, "XREADGROUP", "GROUP", GROUP, CONSUMER, "BLOCK", 100, "STREAMS", QUIET_STREAM, ">"));
    }

    /** Every key to which a write may give a time of expiry. */
    public static List<String> expiringKeys() {
        return Stream.concat(
                        IntStream.range(0, SESSIONS).mapToObj(SampleLoad::session),
                        IntStream.range(0, USERS).boxed().flatMap(user -> Stream.of("limit:" + user, "lock:" + user)))
                .toList();
    }
}
