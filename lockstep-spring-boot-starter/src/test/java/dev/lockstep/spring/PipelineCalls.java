package dev.lockstep.spring;

import static dev.lockstep.spring.Calls.b;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisListCommands.Direction;

/** Pipelines, above all the order of their commands. */
final class PipelineCalls {

    private static final byte[] JOBS = b("{s}jobs");
    private static final byte[] TAKEN = b("{s}taken");

    private PipelineCalls() {}

    static void addTo(Map<String, ThrowingConsumer<Calls>> all) {
        all.put("empty pipeline", calls -> pipeline(calls, c -> {}));
        all.put("pipeline with an error", calls -> {
            pipeline(calls, c -> {
                push(c, "1");
                c.stringCommands().incr(JOBS);
                push(c, "2");
            });
            calls.see(() -> calls.template.opsForList().range("{s}jobs", 0, -1));
        });
        all.put(
                "pipeline with empty answers",
                calls -> pipeline(calls, c -> {
                    c.stringCommands().get(JOBS);
                    c.hashCommands().hGetAll(JOBS);
                    c.listCommands().lRange(JOBS, 0, -1);
                    c.zSetCommands().zScore(JOBS, b("x"));
                }));
        all.put(
                "pipeline with a pop that waits in vain",
                calls -> pipeline(calls, c -> {
                    c.listCommands().bLPop(1, JOBS);
                    push(c, "late");
                    c.listCommands().lLen(JOBS);
                }));
        ordered(all, "BLPOP", c -> {
            push(c, "1");
            c.listCommands().bLPop(1, JOBS);
        });
        ordered(all, "BLPOP by name", c -> {
            push(c, "1");
            c.execute("BLPOP", JOBS, b("1"));
        });
        ordered(all, "BLMOVE", c -> {
            push(c, "1");
            c.listCommands().bLMove(JOBS, TAKEN, Direction.LEFT, Direction.RIGHT, 1);
            c.listCommands().lPop(TAKEN);
        });
        ordered(all, "BZPOPMIN", c -> {
            c.zSetCommands().zAdd(JOBS, 1, b("1"));
            c.zSetCommands().bZPopMin(JOBS, 1, TimeUnit.SECONDS);
        });
        ordered(all, "MULTI", c -> {
            push(c, "1");
            c.multi();
            c.listCommands().lPop(JOBS);
            c.exec();
        });
        ordered(all, "BLPOP before MULTI", c -> {
            push(c, "1");
            c.listCommands().bLPop(1, JOBS);
            c.multi();
            c.keyCommands().del(JOBS);
            c.exec();
        });
        ordered(all, "BLPOP in MULTI", c -> {
            push(c, "1");
            c.multi();
            c.listCommands().bLPop(1, JOBS);
            c.listCommands().bLPop(1, JOBS);
            c.exec();
        });
        ordered(all, "BLPOP after MULTI", c -> {
            push(c, "1");
            c.multi();
            c.listCommands().lPush(JOBS, b("first"));
            c.exec();
            c.listCommands().bLPop(1, JOBS);
        });
    }

    /** Many rounds, since a command that can overtake another does not always do so. */
    private static void ordered(
            Map<String, ThrowingConsumer<Calls>> all, String name, Consumer<RedisConnection> round) {
        all.put(
                "pipeline with " + name,
                calls -> pipeline(calls, c -> {
                    for (int i = 0; i < 10; i++) {
                        round.accept(c);
                        c.keyCommands().del(JOBS);
                    }
                }));
    }

    private static void pipeline(Calls calls, Consumer<RedisConnection> commands) {
        calls.onConnection(c -> calls.see(() -> {
            c.openPipeline();
            commands.accept(c);
            return c.closePipeline();
        }));
    }

    private static void push(RedisConnection connection, String job) {
        connection.listCommands().rPush(JOBS, b(job));
    }
}
