package com.example.outage;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.InputStream;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/** What one opens in a browser: a picture of all customers, the buttons that kill and that change a price, and the way to the shops themselves. */
final class Page implements AutoCloseable {

    private static final Map<String, String> FILES = Map.ofEntries(
            Map.entry("/", "text/html"),
            Map.entry("/page.css", "text/css"),
            Map.entry("/page.js", "text/javascript"),
            Map.entry("/own.js", "text/javascript"),
            Map.entry("/words.js", "text/javascript"));
    private static final List<String> TO_THE_SHOP = List.of("Cookie", "Content-Type");
    private static final List<String> FROM_THE_SHOP = List.of("Set-Cookie", "Content-Type");

    private final Stage stage;
    private final HttpServer server;
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final JsonMapper json = new JsonMapper();

    /** @param port where it is on this machine, or any other if that is in use */
    Page(Stage stage, int port) throws IOException {
        this.stage = stage;
        server = bind(port);
        server.setExecutor(threads);
        server.createContext("/", this::file);
        server.createContext("/state", this::state);
        server.createContext("/kill", this::kill);
        server.createContext("/raise", this::raise);
        for (Branch shop : stage.shops()) {
            server.createContext("/" + shop.name() + "/", exchange -> forward(exchange, shop.address()));
        }
        server.start();
    }

    private static HttpServer bind(int port) throws IOException {
        InetAddress here = InetAddress.getLoopbackAddress();
        try {
            return HttpServer.create(new InetSocketAddress(here, port), 0);
        } catch (BindException e) {
            return HttpServer.create(new InetSocketAddress(here, 0), 0);
        }
    }

    URI address() {
        return URI.create("http://localhost:" + server.getAddress().getPort() + "/");
    }

    private void file(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        String type = FILES.get(path);
        if (type == null) {
            answerText(exchange, 404, "Not found: " + path);
            return;
        }
        exchange.getResponseHeaders().set("Content-Security-Policy", "default-src 'self'; img-src data:");
        try (InputStream file = Page.class.getResourceAsStream("/outage" + (path.equals("/") ? "/page.html" : path))) {
            answer(exchange, 200, type, file.readAllBytes());
        }
    }

    /** Everything that the page shows; of the calls those after the last one of each shop that it knows. */
    private void state(HttpExchange exchange) throws IOException {
        String[] known = String.valueOf(exchange.getRequestURI().getQuery()).split(",", -1);
        List<Map<String, Object>> shops = new ArrayList<>();
        for (Branch shop : stage.shops()) {
            String last = shops.size() < known.length ? known[shops.size()] : "";
            shops.add(state(shop, last.matches("\\d{1,18}") ? Long.parseLong(last) : 0));
        }
        Map<String, Object> state = new LinkedHashMap<>();
        state.put("now", stage.millis());
        state.put("kills", stage.kills());
        state.put("whole", stage.isWhole());
        state.put("servers", stage.servers());
        state.put("shops", shops);
        answer(exchange, 200, "application/json", json.writeValueAsBytes(state));
    }

    private static Map<String, Object> state(Branch shop, long last) {
        return Map.of(
                "name", shop.name(),
                "calls", shop.diary().after(last),
                "waiting", shop.diary().waiting(),
                "sums", shop.diary().sums());
    }

    private static boolean isFromAButton(HttpExchange exchange) {
        String from = exchange.getRequestHeaders().getFirst("Sec-Fetch-Site");
        return exchange.getRequestMethod().equals("POST") && (from == null || from.equals("same-origin"));
    }

    /** Answers with the new price in the database of each shop. */
    private void raise(HttpExchange exchange) throws IOException {
        if (!isFromAButton(exchange)) {
            answerText(exchange, 403, "The price can only be raised with the button on the page");
            return;
        }
        Map<String, Object> prices = new LinkedHashMap<>();
        stage.shops().forEach(shop -> prices.put(shop.name(), shop.raisePastTheShop()));
        answer(exchange, 200, "application/json", json.writeValueAsBytes(prices));
    }

    private void kill(HttpExchange exchange) throws IOException {
        if (!isFromAButton(exchange)) {
            answerText(exchange, 403, "The primary can only be killed with the button on the page");
        } else if (!stage.isWhole()) {
            answerText(exchange, 409, "The servers are not in sync yet; try again in a few seconds");
        } else {
            stage.shops().forEach(shop -> shop.diary().beginSums());
            stage.killPrimary();
            answerText(exchange, 204, "");
        }
    }

    private void forward(HttpExchange exchange, URI shop) throws IOException {
        URI asked = exchange.getRequestURI();
        HttpRequest.Builder request = HttpRequest.newBuilder(shop.resolve(asked.toString()))
                .method(
                        exchange.getRequestMethod(),
                        HttpRequest.BodyPublishers.ofByteArray(
                                exchange.getRequestBody().readAllBytes()));
        for (String name : TO_THE_SHOP) {
            exchange.getRequestHeaders().getOrDefault(name, List.of()).forEach(value -> request.header(name, value));
        }
        try {
            HttpResponse<byte[]> answer = client.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
            Headers headers = exchange.getResponseHeaders();
            for (String name : FROM_THE_SHOP) {
                answer.headers().allValues(name).forEach(value -> headers.add(name, value));
            }
            answer(exchange, answer.statusCode(), null, answer.body());
        } catch (InterruptedException e) {
            exchange.close();
        }
    }

    private static void answerText(HttpExchange exchange, int status, String text) throws IOException {
        answer(exchange, status, "text/plain", text.getBytes(UTF_8));
    }

    /** @param type null if the headers already say it */
    private static void answer(HttpExchange exchange, int status, @Nullable String type, byte[] body)
            throws IOException {
        if (type != null) {
            exchange.getResponseHeaders().set("Content-Type", type + "; charset=utf-8");
        }
        exchange.getResponseHeaders().set("Cache-Control", "no-store");
        exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
