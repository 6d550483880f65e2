package dev.lockstep.cli.operate;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ConfigOption;
import dev.lockstep.cli.shared.DeploymentConverter;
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
import dev.lockstep.watch.MetricsServer;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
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
            "Leads each connection to the primary of a Sentinel group or of plain replication, until you press Ctrl-C.",
            "Bytes pass unchanged, so each client logs in by itself. In a failover, new connections wait."
        },
        footer = {
            "",
            "For the forms of a URI see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} proxy 'redis-sentinel://127.0.0.1:26379#mymaster' --port 6400"
        })
public final class ProxyCommand implements Callable<Integer> {

    @Parameters(
            paramLabel = "URI",
            converter = DeploymentConverter.WithBareAddress.class,
            description =
                    "The deployment, best in quotes, or a server's HOST:PORT. Its login serves only the proxy's own probes.")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Deployment deployment;

    @Option(names = "--port", paramLabel = "PORT", description = "The port for clients. Default: 6379.", order = 1)
    private int port = 6379;

    @Option(
            names = "--bind",
            paramLabel = "HOST",
            description = "The address for clients, such as 0.0.0.0. Default: 127.0.0.1.",
            order = 2)
    private String bind = "127.0.0.1";

    @Option(names = "--ipv4-only", description = "With --bind 0.0.0.0, do not accept IPv6 too.", order = 3)
    private boolean ipv4Only;

    @Option(
            names = "--allow-no-password",
            description = "Let other machines reach a primary that asks for no password.",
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
            description = "How many connections may wait for a primary. Default: 10000.",
            order = 11)
    private @Nullable Integer maxWaiting;

    @Option(
            names = "--drain",
            paramLabel = "TIME",
            description = "How long clients are still served after Ctrl-C or SIGTERM. Default: 10s.",
            order = 12)
    private Duration drain = Duration.ofSeconds(10);

    @Option(
            names = "--tls-cert",
            paramLabel = "FILE",
            description = "Accept only TLS from clients, with this PEM certificate.",
            order = 20)
    private @Nullable Path tlsCert;

    @Option(
            names = "--tls-key",
            paramLabel = "FILE",
            description = "The unencrypted PEM key of that certificate.",
            order = 21)
    private @Nullable Path tlsKey;

    @Option(
            names = "--tls-ca",
            paramLabel = "FILE",
            description = "Accept only clients with a certificate from these authorities.",
            order = 22)
    private @Nullable Path tlsCa;

    @Option(
            names = "--lend-certificate",
            description = "Present the URI's client certificate to the servers for every client.",
            order = 23)
    private boolean lendCertificate;

    @Option(
            names = "--log",
            description = "Print the start and the stop into the log on stderr, instead of on stdout.",
            order = 32)
    private boolean log;

    @Option(
            names = "--listen",
            paramLabel = "ADDRESS",
            description = "Serve /metrics, /healthz and /readyz. Give a port such as 9642 for 127.0.0.1, or HOST:PORT.",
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
        Consumer<String> print = log ? text -> output.event(Level.INFO, text) : output::line;
        return StopSignal.run(ExitCode.OK, () -> {
            try (Proxy proxy = Proxy.start(settings);
                    MetricsServer http = access == null
                            ? null
                            : new MetricsServer(
                                    access,
                                    () -> proxy.status().ready(),
                                    registry -> bindMeters(proxy.status(), proxy.risks(), registry))) {
                if (http != null) {
                    print.accept("Metrics are at " + http.uri().resolve("/metrics"));
                }
                print.accept("The proxy listens on "
                        + new NodeAddress(
                                proxy.address().getHostString(), proxy.address().getPort()));
                try {
                    Systemd.notifyReady();
                    new CountDownLatch(1).await();
                } catch (InterruptedException stopSignal) {
                    print.accept("Draining. Open connections: " + proxy.status().connections());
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
            throw common.usageError("TLS for clients needs both --tls-cert and --tls-key");
        }
        return settings;
    }

    private static void bindMeters(ProxyStatus status, Set<ProxyRisk> risks, MeterRegistry registry) {
        for (ProxyRisk risk : ProxyRisk.values()) {
            gauge(
                    registry,
                    "risk",
                    "1 if the proxy may fail at the next failover, for this cause",
                    risks.contains(risk) ? 1 : 0,
                    "cause",
                    risk.name().toLowerCase(Locale.ROOT));
        }
        gauge(
                registry,
                "primary.available",
                "1 if new connections reach a primary, 0 if they wait",
                status.primary() == null ? 0 : 1);
        gauge(registry, "connections", "Open connections of clients", status.connections());
        gauge(registry, "waiting.connections", "Connections that wait for a primary", status.waiting());
        gauge(registry, "waiting.bytes", "What these connections have sent", status.waitingBytes());
        counter(registry, "accepted.connections", "Connections of clients", status.accepted());
        counter(registry, "refused.connections", "Connections that never reached a primary", status.refused());
        counter(
                registry,
                "primary.changes",
                "How often another process has become the primary",
                status.primaryChanges());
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
