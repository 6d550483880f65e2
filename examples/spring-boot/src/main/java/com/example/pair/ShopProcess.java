package com.example.pair;

import dev.lockstep.local.LocalProcess;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** A {@link ShopApplication} in its own JVM, and the requests to it. */
final class ShopProcess implements AutoCloseable {

    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(60);

    private final Variant variant;
    private final LocalProcess process;
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final Map<Integer, String> sessionCookies = new ConcurrentHashMap<>();
    private final CompletableFuture<String> port = new CompletableFuture<>();

    ShopProcess(Variant variant, List<String> properties) {
        this.variant = variant;
        this.process = LocalProcess.start(folder -> {
            List<String> command = new ArrayList<>(List.of(
                    Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                    "-XX:TieredStopAtLevel=1",
                    "-XX:+UseSerialGC",
                    "-XX:-UsePerfData",
                    "-Djava.io.tmpdir=" + folder,
                    "-cp",
                    System.getProperty("java.class.path"),
                    ShopApplication.class.getName(),
                    "--spring.config.name=pair",
                    "--spring.application.name=" + variant));
            properties.forEach(property -> command.add("--" + property));
            return command;
        });
        Thread.ofPlatform().daemon().name("output-" + variant).start(this::readOutput);
    }

    private void readOutput() {
        try (BufferedReader output =
                new BufferedReader(new InputStreamReader(process.output(), StandardCharsets.UTF_8))) {
            for (String line = output.readLine(); line != null; line = output.readLine()) {
                if (line.startsWith("port ")) {
                    port.complete(line.substring("port ".length()));
                } else {
                    System.err.println(variant + ": " + line);
                }
            }
            port.completeExceptionally(new IllegalStateException(variant.title + " did not start; see its log above"));
        } catch (IOException e) {
            port.completeExceptionally(e);
        }
    }

    long pid() {
        return process.pid();
    }

    /** Waits for the start, opens the sessions in order, and fills the cache. */
    void prepare() {
        port.orTimeout(3, TimeUnit.MINUTES).join();
        for (int item = 0; item < ShopApplication.ITEMS; item++) {
            for (RequestKind kind : List.of(
                    RequestKind.SESSION,
                    RequestKind.CACHEABLE,
                    RequestKind.DATABASE_CACHEABLE,
                    RequestKind.RATE_LIMITER)) {
                Response response = send(kind, item).join();
                if (response.failure() != null) {
                    throw new IllegalStateException("A request failed before any fault: " + response);
                }
            }
        }
    }

    /** The result never completes exceptionally. */
    CompletableFuture<Response> send(RequestKind kind, int item) {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + port.join() + kind.path(item)))
                .method(kind.method, HttpRequest.BodyPublishers.noBody())
                .timeout(REQUEST_TIMEOUT);
        String cookie = sessionCookies.get(item);
        if (kind == RequestKind.SESSION && cookie != null) {
            request.header("Cookie", cookie);
        }
        long sentNanos = System.nanoTime();
        return http.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString())
                .handle((reply, error) -> {
                    Duration latency = Duration.ofNanos(System.nanoTime() - sentNanos);
                    if (reply == null) {
                        return new Response(variant, kind, sentNanos, latency, String.valueOf(error));
                    }
                    reply.headers()
                            .firstValue("Set-Cookie")
                            .ifPresent(set -> sessionCookies.putIfAbsent(item, set.split(";", 2)[0]));
                    String failure = reply.statusCode() == 200 ? null : reply.statusCode() + " " + reply.body();
                    return new Response(variant, kind, sentNanos, latency, failure);
                });
    }

    @Override
    public void close() {
        process.close();
    }
}
