package dev.lockstep.watch.internal.web;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.watch.internal.io.HttpReply;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Serves the static files of the monitoring web page. Nothing is templated: the page fetches all data as JSON. */
final class Page {

    static final List<String> FILES = List.of(
            "alarms.js",
            "backups.js",
            "choices.js",
            "copies.js",
            "curves.js",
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

    private static final Map<String, String> CONTENT_TYPES =
            Map.of("html", "text/html", "css", "text/css", "js", "text/javascript", "svg", "image/svg+xml");

    /** What a browser may load and run: these files, and the script in index.html that names them. */
    static final String CONTENT_SECURITY_POLICY =
            "default-src 'self'; script-src 'self' '" + hashOfScript() + "'; base-uri 'none'; form-action 'none'";

    private Page() {}

    static Map<String, WebServer.Route> routes() {
        Map<String, WebServer.Route> routes = new HashMap<>();
        routes.put("/", _ -> read("index.html"));
        FILES.forEach(file -> routes.put("/" + file, _ -> read(file)));
        return routes;
    }

    /** The CSP hash of the inline script. CRLF is normalized to LF, as browsers do before hashing. */
    private static String hashOfScript() {
        String page = new String(read("index.html").body(), UTF_8).replace("\r\n", "\n");
        String script = page.substring(page.indexOf("<script>") + "<script>".length(), page.indexOf("</script>"));
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(script.getBytes(UTF_8));
            return "sha256-" + Base64.getEncoder().encodeToString(hash);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("SHA-256 is not available", e);
        }
    }

    private static HttpReply read(String file) {
        try (InputStream in =
                Objects.requireNonNull(Page.class.getResourceAsStream("/dev/lockstep/watch/page/" + file), file)) {
            String type = CONTENT_TYPES.get(file.substring(file.lastIndexOf('.') + 1));
            return new HttpReply(200, type + "; charset=utf-8", in.readAllBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
