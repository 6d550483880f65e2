package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.internal.session.NotifyingResponse;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.PrintWriter;
import java.lang.reflect.Method;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisHttpSession;
import org.springframework.session.data.redis.config.annotation.web.server.EnableRedisWebSession;
import org.springframework.session.web.http.CookieHttpSessionIdResolver;
import org.springframework.session.web.http.HttpSessionIdResolver;
import org.springframework.util.ReflectionUtils;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.ModelAttribute;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.context.support.WebApplicationContextUtils;
import org.springframework.web.server.ResponseStatusException;
import org.springframework.web.server.ServerWebExchange;
import org.springframework.web.server.WebFilter;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Each kind of answer carries the token, and is otherwise the answer that Spring Boot gives alone. */
@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
class AnswerKindsIT {

    private static final List<String> USUAL =
            List.of("text", "large", "bytes", "json", "stream", "broken", "refused", "redirect", "empty", "later");
    private static final byte[] OK = {'o', 'k'};
    private static final Map<String, Answer> BY_HAND = byHand();

    private final HttpClient browser =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    private interface Answer {
        void give(HttpServletRequest request, HttpServletResponse response) throws Exception;
    }

    private static Map<String, Answer> byHand() {
        Map<String, Answer> all = new TreeMap<>();
        Map<String, BiConsumer<HttpServletResponse, Integer>> lengths = Map.of(
                "length", HttpServletResponse::setContentLength,
                "long", (response, length) -> response.setContentLengthLong(length),
                "set", (response, length) -> response.setHeader("content-length", "" + length),
                "add", (response, length) -> response.addHeader("CONTENT-LENGTH", "" + length),
                "setInt", (response, length) -> response.setIntHeader("Content-Length", length),
                "addInt", (response, length) -> response.addIntHeader("Content-length", length));
        // The write to Redis comes after the first byte, so that only the length can cause the notice.
        lengths.forEach((name, announce) -> {
            all.put(name + "-before", (request, response) -> {
                announce.accept(response, 2);
                response.getOutputStream().write('o');
                write(request);
                response.getOutputStream().print("k");
            });
            all.put(name + "-after", (request, response) -> {
                response.getWriter().print("ok");
                write(request);
                announce.accept(response, 2);
            });
            all.put(name + "-zero", afterWrite((request, response) -> announce.accept(response, 0)));
        });
        all.put("reset", afterWrite((request, response) -> {
            response.getWriter().print("x".repeat(4000));
            response.reset();
            response.getOutputStream().write(OK);
        }));
        all.put("twice", afterWrite((request, response) -> {
            response.addHeader("Set-Cookie", "theme=dark");
            response.getWriter().print("x".repeat(4000));
            write(request);
            response.flushBuffer();
        }));
        all.put("sendError", afterWrite((request, response) -> response.sendError(409)));
        all.put("sendRedirect", afterWrite((request, response) -> response.sendRedirect("http://localhost/next")));
        all.put("async", afterWrite((request, response) -> {
            AsyncContext context = request.startAsync();
            context.start(context::complete);
        }));
        all.put("async-first", (request, response) -> {
            AsyncContext context = request.startAsync();
            write(request);
            context.complete();
        });
        all.put("async-flush", (request, response) -> {
            AsyncContext context = request.startAsync();
            write(request);
            context.getResponse().flushBuffer();
            context.complete();
        });
        // Servlet 6.1 has these.
        for (Method method : HttpServletResponse.class.getMethods()) {
            if (method.getName().equals("sendRedirect") && method.getParameterCount() > 1) {
                Map<Class<?>, Object> values =
                        Map.of(String.class, "http://localhost/next", int.class, 307, boolean.class, false);
                Object[] arguments =
                        Stream.of(method.getParameterTypes()).map(values::get).toArray();
                all.put(
                        "sendRedirect" + all.size(),
                        afterWrite((request, response) -> method.invoke(response, arguments)));
            }
        }
        Method buffer = ReflectionUtils.findMethod(ServletOutputStream.class, "write", ByteBuffer.class);
        if (buffer != null) {
            all.put(
                    "buffer",
                    afterWrite((request, response) ->
                            buffer.invoke(response.getOutputStream(), ByteBuffer.allocate(50_000))));
        }
        return all;
    }

    private static Answer afterWrite(Answer answer) {
        return (request, response) -> {
            write(request);
            answer.give(request, response);
        };
    }

    private static void write(HttpServletRequest request) {
        WebApplicationContextUtils.getRequiredWebApplicationContext(request.getServletContext())
                .getBean(StringRedisTemplate.class)
                .opsForValue()
                .increment("cart");
    }

    @ParameterizedTest
    @EnumSource(names = {"SERVLET", "REACTIVE"})
    void eachAnswerCarriesOneToken(WebApplicationType type) throws Exception {
        List<String> paths = new ArrayList<>();
        USUAL.forEach(kind -> paths.addAll(List.of("/" + kind + "?template", "/" + kind + "?session")));
        if (type == WebApplicationType.SERVLET) {
            BY_HAND.keySet().forEach(kind -> paths.add("/hand?" + kind));
        } else {
            paths.add("/lateSession");
        }
        SoftAssertions softly = new SoftAssertions();
        try (LocalDeployment servers = LocalRedis.standalone().replicas(1).start();
                var plain = pod(type, servers, "lockstep.enabled=false");
                var cookie = pod(type, servers, "lockstep.session.propagation=cookie");
                var header = pod(type, servers, "lockstep.session.propagation=header")) {
            for (String path : paths) {
                HttpResponse<String> expected = get(plain, path);
                softly.assertThat(expected.statusCode() == 500).as(path).isEqualTo(path.startsWith("/broken"));
                HttpResponse<String> withCookie = get(cookie, path);
                HttpResponse<String> withHeader = get(header, path);
                softly.assertThat(cookies(withCookie)).as(path).containsOnlyOnce("LOCKSTEP");
                softly.assertThat(withHeader.headers().allValues("Lockstep-Session"))
                        .as(path)
                        .hasSize(1);
                softly.assertThat(List.of(rest(withCookie), rest(withHeader)))
                        .as(path)
                        .containsOnly(rest(expected));
            }
            softly.assertThat(cookies(get(cookie, "/text")))
                    .as("without a write")
                    .isEmpty();
        }
        softly.assertAll();
    }

    @Test
    void aWriterTellsThatTheClientHasGone() throws Exception {
        MockHttpServletResponse response = new MockHttpServletResponse();
        PrintWriter writer = new NotifyingResponse(response, () -> {}).getWriter();
        assertThat(writer.checkError()).isFalse();
        response.getWriter().close();
        writer.print("too late");
        assertThat(writer.checkError()).isTrue();
    }

    private static List<String> cookies(HttpResponse<?> answer) {
        return answer.headers().allValues("Set-Cookie").stream()
                .map(cookie -> cookie.substring(0, cookie.indexOf('=')))
                .toList();
    }

    /** All but the token, and what differs from one request to the next. */
    private static String rest(HttpResponse<String> answer) {
        Map<String, List<String>> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        headers.putAll(answer.headers().map());
        headers.put(
                "set-cookie",
                cookies(answer).stream()
                        .filter(name -> !name.equals("LOCKSTEP"))
                        .toList());
        headers.remove("date");
        headers.remove("lockstep-session");
        if (answer.statusCode() >= 400) {
            headers.remove("content-length");
        }
        return answer.statusCode() + " " + headers + answer.body().replaceAll("\"(timestamp|requestId)\":[^,}]*", "");
    }

    private HttpResponse<String> get(ConfigurableApplicationContext pod, String path) throws Exception {
        URI uri = URI.create("http://127.0.0.1:" + pod.getEnvironment().getProperty("local.server.port") + path);
        return browser.send(
                HttpRequest.newBuilder(uri).timeout(Duration.ofSeconds(60)).build(),
                HttpResponse.BodyHandlers.ofString());
    }

    private static ConfigurableApplicationContext pod(
            WebApplicationType type, LocalDeployment servers, String property) {
        return new SpringApplicationBuilder(type == WebApplicationType.SERVLET ? Servlets.class : Reactive.class)
                .web(type)
                .properties(
                        property,
                        "spring.data.redis.host=" + servers.primary().host(),
                        "spring.data.redis.port=" + servers.primary().port(),
                        "server.address=127.0.0.1",
                        "server.port=0",
                        "spring.main.banner-mode=off")
                .run();
    }

    abstract static class Usual {

        @GetMapping("/text")
        String text() {
            return "ok";
        }

        @GetMapping("/large")
        String large() {
            return "ä".repeat(20_000);
        }

        @GetMapping("/bytes")
        byte[] bytes() {
            return OK;
        }

        @GetMapping("/json")
        Map<String, Integer> json() {
            return Map.of("apples", 3);
        }

        @GetMapping(path = "/stream", produces = "text/event-stream")
        Flux<String> stream() {
            return Flux.just("a", "b");
        }

        @GetMapping("/broken")
        String broken() {
            throw new IllegalStateException("on purpose");
        }

        @GetMapping("/refused")
        String refused() {
            throw new ResponseStatusException(HttpStatus.CONFLICT);
        }

        @GetMapping("/redirect")
        ResponseEntity<Void> redirect() {
            return ResponseEntity.status(303).location(URI.create("/text")).build();
        }

        @GetMapping("/empty")
        void empty() {}

        @GetMapping("/later")
        CompletableFuture<String> later() {
            return CompletableFuture.supplyAsync(() -> "ok");
        }
    }

    @EnableAutoConfiguration
    @EnableRedisHttpSession
    @RestController
    static class Servlets extends Usual {

        /**
         * For a stream, two threads save the session. Spring Session checks without a lock whether it has set its cookie, and so
         * sets it twice now and then, with or without Lockstep.
         */
        @Bean
        static HttpSessionIdResolver oneThreadAtATime() {
            HttpSessionIdResolver cookies = new CookieHttpSessionIdResolver();
            return new HttpSessionIdResolver() {
                @Override
                public List<String> resolveSessionIds(HttpServletRequest request) {
                    return cookies.resolveSessionIds(request);
                }

                @Override
                public synchronized void setSessionId(
                        HttpServletRequest request, HttpServletResponse response, String id) {
                    cookies.setSessionId(request, response, id);
                }

                @Override
                public void expireSession(HttpServletRequest request, HttpServletResponse response) {
                    cookies.expireSession(request, response);
                }
            };
        }

        @ModelAttribute
        void first(HttpServletRequest request) {
            if ("session".equals(request.getQueryString())) {
                request.getSession().setAttribute("apples", 3);
            } else if ("template".equals(request.getQueryString())
                    && request.getDispatcherType() == DispatcherType.REQUEST) {
                write(request);
            }
        }

        @GetMapping("/hand")
        void hand(HttpServletRequest request, HttpServletResponse response) throws Exception {
            BY_HAND.get(request.getQueryString()).give(request, response);
        }
    }

    @EnableAutoConfiguration
    @EnableRedisWebSession
    @RestController
    static class Reactive extends Usual {

        @Bean
        WebFilter first(ReactiveStringRedisTemplate template) {
            return (exchange, chain) -> {
                Mono<?> write =
                        switch (String.valueOf(exchange.getRequest().getURI().getQuery())) {
                            case "session" -> change(exchange);
                            case "template" -> template.opsForValue().increment("cart");
                            default -> Mono.empty();
                        };
                return write.then(chain.filter(exchange));
            };
        }

        @GetMapping(path = "/lateSession", produces = "text/event-stream")
        Flux<String> lateSession(ServerWebExchange exchange) {
            return change(exchange).thenMany(stream());
        }

        private static Mono<?> change(ServerWebExchange exchange) {
            return exchange.getSession()
                    .doOnNext(session -> session.getAttributes().put("apples", 3));
        }
    }
}
