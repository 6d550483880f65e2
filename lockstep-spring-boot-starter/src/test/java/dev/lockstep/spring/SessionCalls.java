package dev.lockstep.spring;

import java.util.Map;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.ReactiveSessionRepository;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.ReactiveRedisSessionRepository;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.RedisSessionRepository;

/** The repositories of Spring Session. */
final class SessionCalls {

    private SessionCalls() {}

    static void addTo(Map<String, ThrowingConsumer<Calls>> all) {
        all.put(
                "sessions",
                calls -> use(
                        calls,
                        new RedisSessionRepository(ValueCalls.template(calls, RedisSerializer.java())),
                        () -> {}));
        all.put("indexed sessions", calls -> {
            var repository = new RedisIndexedSessionRepository(ValueCalls.template(calls, RedisSerializer.java()));
            use(
                    calls,
                    repository,
                    () -> calls.see(() -> repository.findByPrincipalName("ann").size()));
        });
        all.put(
                "reactive sessions",
                calls -> useReactive(
                        calls, new ReactiveRedisSessionRepository(ValueCalls.reactive(calls, RedisSerializer.java()))));
    }

    private static <S extends Session> void use(Calls calls, SessionRepository<S> repository, Runnable seeIndex) {
        S session = repository.createSession();
        String firstId = session.getId();
        session.setAttribute(FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME, "ann");
        for (Object value : ValueCalls.usual()) {
            session.setAttribute("a", value);
            repository.save(session);
            calls.see(() -> repository.findById(firstId).getAttribute("a"));
        }
        String id = session.changeSessionId();
        session.removeAttribute("a");
        repository.save(session);
        calls.see(() -> repository.findById(firstId));
        calls.see(() -> repository.findById(id).getAttributeNames());
        seeIndex.run();
        repository.deleteById(id);
        calls.see(() -> repository.findById(id));
        seeIndex.run();
        calls.run(() -> repository.save(session));
    }

    private static <S extends Session> void useReactive(Calls calls, ReactiveSessionRepository<S> repository) {
        S session = repository.createSession().block(Calls.LIMIT);
        for (Object value : ValueCalls.usual()) {
            session.setAttribute("a", value);
            repository.save(session).block(Calls.LIMIT);
            calls.see(() ->
                    repository.findById(session.getId()).block(Calls.LIMIT).getAttribute("a"));
        }
        String id = session.changeSessionId();
        repository.save(session).block(Calls.LIMIT);
        calls.see(() -> repository.findById(id).block(Calls.LIMIT).getAttributeNames());
        repository.deleteById(id).block(Calls.LIMIT);
        calls.see(() -> repository.findById(id).block(Calls.LIMIT));
        calls.see(() -> repository.save(session).block(Calls.LIMIT));
    }
}
