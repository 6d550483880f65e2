package dev.lockstep.cli.operate;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ConfigOption;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.cli.shared.TokenOption;
import dev.lockstep.proxy.Proxy;
import dev.lockstep.proxy.ProxyRisk;
import dev.lockstep.proxy.ProxySettings;
import dev.lockstep.proxy.ProxyStatus;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.watch.Access;
import dev.lockstep.watch.StatusServer;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep proxy}: one address for the primary, for clients in any language. */
@Command(
        name = "proxy",
        description = {
            "Forwards client connections to the current primary.",
            "Works with Sentinel or plain replication, and runs until Ctrl-C. Traffic passes"
                    + " through unchanged, so clients authenticate with their own credentials. During a"
                    + " failover, new connections wait for the new primary."
        },
        footer = {
            "",
            "For the URI syntax, see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} proxy 'redis-sentinel://127.0.0.1:26379#mymaster' --port 6400"
        })
public final class ProxyCommand implements Callable<Integer> {

    @Parameters(
            paramLabel = "URI",
            description = "The deployment, as a URI or HOST:PORT. Its credentials are used only for the proxy's"
                    + " health checks.")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Deployment deployment;

    @Option(names = "--port", paramLabel = "PORT", description = "Port to accept clients on. Default: 6379.", order = 1)
    private int port = 6379;

    @Option(
            names = "--bind",
            paramLabel = "HOST",
            description = "Address to accept clients on, such as 0.0.0.0. Default: 127.0.0.1.",
            order = 2)
    private String bind = "127.0.0.1";

    @Option(
            names = "--ipv4-only",
            description = "With --bind 0.0.0.0, reject IPv6 connections, as Redis does. --listen accepts them anyway.",
            order = 3)
    private boolean ipv4Only;

    @Option(
            names = "--allow-no-password",
            description = "Allow remote clients even if the primary requires no password. Otherwise the proxy"
                    + " refuses such a primary, and checks it every 5 s.",
            order = 4)
    private boolean allowNoPassword;

    @Option(
            names = "--max-wait",
            paramLabel = "TIME",
            description = "How long a new connection waits for a primary. Default: 1m.",
            order = 10)
    private @Nullable Duration maxWait;

    @Option(
            names = "--max-waiting",
            paramLabel = "N",
            description = "Maximum number of connections waiting for a primary. Default: 10000.",
            order = 11)
    private @Nullable Integer maxWaiting;

    @Option(
            names = "--drain",
            paramLabel = "TIME",
            description = "How long to keep serving open connections after Ctrl-C or SIGTERM. New clients are still"
                    + " accepted meanwhile. Default: 10s.",
            order = 12)
    private Duration drain = Duration.ofSeconds(10);

    @Option(
            names = "--tls-cert",
            paramLabel = "FILE",
            description = "Require TLS from clients, using this PEM certificate. Renewed files apply within 10 s.",
            order = 20)
    private @Nullable Path tlsCert;

    @Option(
            names = "--tls-key",
            paramLabel = "FILE",
            description = "Unencrypted PEM private key for --tls-cert.",
            order = 21)
    private @Nullable Path tlsKey;

    @Option(
            names = "--tls-ca",
            paramLabel = "FILE",
            description = "Require client certificates signed by a CA in this file.",
            order = 22)
    private @Nullable Path tlsCa;

    @Option(
            names = "--lend-certificate",
            description =
                    "Authenticate every client connection to Redis with the proxy's own TLS certificate (certFile in"
                            + " the URI).",
            order = 23)
    private boolean lendCertificate;

    @Option(
            names = "--allow-plaintext",
            description = "Allow remote clients without TLS even if the deployment uses TLS, as behind a service mesh.",
            order = 24)
    private boolean allowPlaintext;

    @Option(
            names = "--log",
            description = "Log startup and shutdown messages to stderr instead of printing them to stdout.",
            order = 32)
    private boolean log;

    @Option(
            names = "--listen",
            paramLabel = "ADDRESS",
            description = "Serve /metrics, /healthz and /readyz on HOST:PORT. A port alone binds to 127.0.0.1.",
            order = 40)
    private @Nullable String listen;

    @Mixin
    private final TokenOption token = new TokenOption();

    @Mixin
    @SuppressWarnings("UnusedVariable") // picocli acts on it by itself
    private final ConfigOption config = new ConfigOption();

    @Mixin
    private final CommonOptions common = new CommonOptions();

    @Override
    public Integer call() throws Exception {
        Output output = common.output(/* asService= */ true);
        ProxySettings settings = common.validate(this::settings);
        String httpAddress = listen;
        Access access = httpAddress == null ? null : common.validate(() -> token.httpAccess(httpAddress));
        common.warnIfPasswordIsVisible(output, "REDISCLI_AUTH");
        Consumer<String> print = log ? text -> output.event(Level.INFO, text) : output::line;
        return StopSignal.run(ExitCode.OK, () -> {
            try (Proxy proxy = Proxy.start(settings);
                    StatusServer http = access == null ? null : serveStatus(access, proxy)) {
                if (http != null) {
                    print.accept("Metrics are at " + http.uri().resolve("/metrics"));
                }
                InetSocketAddress address = proxy.address();
                print.accept("The proxy listens on " + new NodeAddress(address.getHostString(), address.getPort()));
                try {
                    Systemd.notifyReady();
                    new CountDownLatch(1).await();
                } catch (InterruptedException stopSignal) {
                    print.accept("Shutting down; draining open connections: "
                            + proxy.status().connections());
                    proxy.drain(drain);
                }
                return ExitCode.OK;
            }
        });
    }

    private ProxySettings settings() {
        ProxySettings settings = new ProxySettings(deployment)
                .bind(bind, port)
                .ipv4Only(ipv4Only)
                .allowNoPassword(allowNoPassword)
                .allowPlaintext(allowPlaintext)
                .lendCertificate(lendCertificate);
        Systemd.listeningSocket().ifPresent(settings::inheritSocket);
        if (maxWait != null) {
            settings.maxWait(maxWait);
        }
        if (maxWaiting != null) {
            settings.maxWaiting(maxWaiting);
        }
        if (tlsCert != null && tlsKey != null) {
            settings.tls(tlsCert, tlsKey, tlsCa);
        } else if (tlsCert != null || tlsKey != null || tlsCa != null) {
            throw common.usageError("TLS for clients requires both --tls-cert and --tls-key");
        }
        return settings;
    }

    private static StatusServer serveStatus(Access access, Proxy proxy) {
        return StatusServer.ofProxy(
                access, () -> proxy.status().ready(), registry -> bindMeters(proxy.status(), proxy.risks(), registry));
    }

    private static void bindMeters(ProxyStatus status, Set<ProxyRisk> risks, MeterRegistry registry) {
        for (ProxyRisk risk : ProxyRisk.values()) {
            gauge(
                    registry,
                    "risk",
                    "1 if the next failover is at risk, otherwise 0; the cause label identifies the risk",
                    risks.contains(risk) ? 1 : 0,
                    "cause",
                    risk.name().toLowerCase(Locale.ROOT));
        }
        gauge(
                registry,
                "primary.available",
                "1 if a primary is available, 0 if new connections must wait for one",
                status.primary() == null ? 0 : 1);
        gauge(registry, "connections", "Open client connections", status.connections());
        gauge(registry, "waiting.connections", "Connections waiting for a primary", status.waiting());
        gauge(registry, "waiting.bytes", "Bytes buffered for connections waiting for a primary", status.waitingBytes());
        counter(registry, "accepted.connections", "Accepted client connections", status.accepted());
        counter(
                registry,
                "refused.connections",
                "Client connections rejected because no primary was available",
                status.refused());
        counter(registry, "primary.changes", "Number of primary changes", status.primaryChanges());
    }

    private static void gauge(MeterRegistry registry, String name, String description, long value, String... tags) {
        Gauge.builder("lockstep.proxy." + name, () -> value)
                .tags(tags)
                .description(description)
                .register(registry);
    }

    private static void counter(MeterRegistry registry, String name, String description, long value) {
        Counter.builder("lockstep.proxy." + name)
                .description(description)
                .register(registry)
                .increment((double) value);
    }
}
