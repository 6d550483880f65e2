package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Publisher;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import reactor.core.publisher.Flux;

/** What Spring Data composes for reactive applications on a Redis Cluster, of keys in several slots, is the same over Lockstep. */
@Tag("long")
class ReactiveCrossSlotFallbackIT {

    private static final Map<String, Function<ReactiveStringRedisTemplate, Publisher<?>>> COMMANDS =
            new LinkedHashMap<>();

    static {
        COMMANDS.put("RENAME", to -> to.rename("text", "new"));
        COMMANDS.put("RENAMENX", to -> to.renameIfAbsent("text", "one"));
        COMMANDS.put("RENAME of nothing", to -> to.rename("nothing", "new"));
        COMMANDS.put("RPOPLPUSH", to -> to.opsForList().rightPopAndLeftPush("list", "queue"));
        COMMANDS.put("SMOVE", to -> to.opsForSet().move("one", "a", "other"));
        COMMANDS.put("SUNION", to -> to.opsForSet().union("one", "other").sort());
        COMMANDS.put("SINTER", to -> to.opsForSet().intersect("one", "other").sort());
        COMMANDS.put("SDIFF", to -> to.opsForSet().difference("one", "other").sort());
        COMMANDS.put("SUNIONSTORE", to -> to.opsForSet().unionAndStore("one", "other", "new"));
        COMMANDS.put("SINTERSTORE", to -> to.opsForSet().intersectAndStore("one", "other", "new"));
        COMMANDS.put("SDIFFSTORE", to -> to.opsForSet().differenceAndStore("one", "other", "new"));
        COMMANDS.put("ZUNIONSTORE", to -> to.opsForZSet().unionAndStore("ranks", "levels", "new"));
    }

    @Test
    void theyDoWhatTheyDoWithSpringAlone() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            List<Map<String, String>> seen = new ArrayList<>();
            for (String enabled : List.of("false", "true")) {
                Applications.runner(cluster)
                        .withPropertyValues("lockstep.enabled=" + enabled)
                        .run(application -> {
                            var template = application.getBean(ReactiveStringRedisTemplate.class);
                            Map<String, String> answers = new LinkedHashMap<>();
                            COMMANDS.forEach((name, command) -> {
                                cluster.flushAll();
                                answers.put(name, answer(template, command));
                            });
                            seen.add(answers);
                        });
            }
            assertThat(seen.get(1)).isEqualTo(seen.get(0)).containsEntry("RENAME", "[true] then [[], [], [hello]]");
        }
    }

    /** What comes back, and what is there afterwards. */
    private static String answer(
            ReactiveStringRedisTemplate to, Function<ReactiveStringRedisTemplate, Publisher<?>> command) {
        to.opsForValue().set("text", "hello").block();
        to.opsForList().rightPushAll("list", "x", "y").block();
        to.opsForSet().add("one", "a", "b").block();
        to.opsForSet().add("other", "b", "c").block();
        String answer;
        try {
            answer = Flux.from(command.apply(to)).collectList().block().toString();
        } catch (org.springframework.dao.DataAccessException e) {
            answer = e.getClass().getSimpleName();
        }
        return answer + " then "
                + List.of(
                        to.opsForList().range("queue", 0, -1).collectList().block(),
                        to.opsForSet()
                                .members("other")
                                .sort()
                                .filter("a"::equals)
                                .collectList()
                                .block(),
                        to.type("new").block().code().equals("string")
                                ? List.of(String.valueOf(
                                        to.opsForValue().get("new").block()))
                                : to.opsForSet()
                                        .members("new")
                                        .sort()
                                        .collectList()
                                        .block());
    }
}
