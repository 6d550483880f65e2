package dev.lockstep.cli.drill;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.watch.Access;
import dev.lockstep.watch.Watch;
import dev.lockstep.watch.WatchSettings;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** A {@code watch} beside a drill, with a receiver of its alarms in today's body and in that of a chat. */
final class Onlooker implements AutoCloseable {

    final List<String> bodies = new CopyOnWriteArrayList<>();
    final List<String> chat = new CopyOnWriteArrayList<>();

    private final HttpServer receiver;
    private final Watch watch;

    Onlooker(String uri, Path history) throws IOException {
        receiver = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        receiver.createContext("/", call -> {
            JsonNode body = JsonMapper.shared().readTree(call.getRequestBody().readAllBytes());
            (body.has("summary") ? bodies : chat)
                    .add(body.path(body.has("summary") ? "summary" : "text").asString());
            call.sendResponseHeaders(200, 2);
            call.getResponseBody().write("ok".getBytes(UTF_8));
            call.close();
        });
        receiver.start();
        String url = "http://127.0.0.1:" + receiver.getAddress().getPort() + "/";
        watch = Watch.start(new WatchSettings(Access.of("0", null), history)
                .deployment("shop", Deployment.parse(uri))
                .alarmUrl(url)
                .alarm("slack=" + url, Map.of()));
    }

    JsonNode state() {
        try (InputStream body = watch.uri().resolve("api/v1/state").toURL().openStream()) {
            return JsonMapper.shared().readTree(body).at("/deployments/0");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    boolean isGreen() {
        return state().path("health").asString().equals("ok");
    }

    /** Whether it has examined the deployment, and counted at least so many keys. */
    boolean knows(long keys) {
        JsonNode state = state();
        return state.path("examined").asBoolean()
                && state.path("shards")
                                .valueStream()
                                .mapToLong(shard -> shard.at("/data/keys").asLong(0))
                                .sum()
                        >= keys;
    }

    @Override
    public void close() {
        watch.close();
        receiver.stop(0);
    }
}
