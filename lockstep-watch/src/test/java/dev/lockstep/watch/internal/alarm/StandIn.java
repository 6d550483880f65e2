package dev.lockstep.watch.internal.alarm;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import dev.lockstep.watch.internal.io.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;

/** A service on loopback that takes alarms, or refuses them. */
public final class StandIn implements AutoCloseable {

    public record Call(URI uri, Headers headers, JsonNode body) {}

    public final List<Call> calls = new CopyOnWriteArrayList<>();

    /** The status, a blank, and the body. */
    public volatile Function<Call, String> answer;

    private final HttpServer server;

    public StandIn(String always) {
        answer = call -> always;
        try {
            server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        server.createContext("/", exchange -> {
            Call call = new Call(
                    exchange.getRequestURI(),
                    exchange.getRequestHeaders(),
                    Json.MAPPER.readTree(exchange.getRequestBody().readAllBytes()));
            String[] reply = answer.apply(call).split(" ", 2);
            calls.add(call);
            byte[] body = reply[1].getBytes(UTF_8);
            exchange.getResponseHeaders().add("Retry-After", "45");
            exchange.sendResponseHeaders(Integer.parseInt(reply[0]), body.length == 0 ? -1 : body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
    }

    String host() {
        return "127.0.0.1:" + server.getAddress().getPort();
    }

    public String url(String path) {
        return "http://" + host() + path;
    }

    Call last() {
        return calls.get(calls.size() - 1);
    }

    /** One field of each call. */
    public List<String> all(String pointer) {
        return calls.stream().map(call -> call.body.at(pointer).asString("")).toList();
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
