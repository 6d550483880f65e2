package dev.lockstep.watch;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The files of the page. They are the same for every user, and get all names as JSON. */
final class Page {

    static final List<String> FILES = List.of(
            "backups.js",
            "choices.js",
            "codes-zh.js",
            "copies.js",
            "deployments.js",
            "dom.js",
            "events.js",
            "findings.js",
            "icon.svg",
            "news.js",
            "page.css",
            "page.js",
            "parts.js",
            "picture.js",
            "servers.js",
            "words-en.js",
            "words-zh.js",
            "words.js");

    private static final Map<String, String> TYPES =
            Map.of("html", "text/html", "css", "text/css", "js", "text/javascript", "svg", "image/svg+xml");

    private Page() {}

    /** The route of each file. */
    static Map<String, WebServer.Route> routes() {
        Map<String, WebServer.Route> routes = new HashMap<>();
        routes.put("/", query -> read("index.html"));
        FILES.forEach(file -> routes.put("/" + file, query -> read(file)));
        return routes;
    }

    private static Reply read(String file) {
        try (InputStream in = Objects.requireNonNull(Page.class.getResourceAsStream("page/" + file), file)) {
            String type = TYPES.get(file.substring(file.lastIndexOf('.') + 1));
            return new Reply(200, type + "; charset=utf-8", in.readAllBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
