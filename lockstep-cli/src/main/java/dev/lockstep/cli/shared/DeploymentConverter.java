package dev.lockstep.cli.shared;

import dev.lockstep.topology.Deployment;
import java.util.HashMap;
import java.util.Map;
import picocli.CommandLine.ITypeConverter;

/** Reads a deployment URI or HOST:PORT. It throws picocli's own exception, because for any other picocli prints the URI with its password. */
public final class DeploymentConverter implements ITypeConverter<Deployment> {
    private static final String PASSWORD_VARIABLE = "REDISCLI_AUTH";
    private static final String SENTINEL_PASSWORD_VARIABLE = "REDIS_SENTINEL_PASSWORD";

    @Override
    public Deployment convert(String uri) {
        return parse(uri, System.getenv());
    }

    /** Turns {@code HOST:PORT} into the URI of a single server, and {@code HOST:PORT#NAME} into that of a sentinel. Other text stays. */
    public static String withScheme(String text) {
        if (text.matches("[^/@#]+:\\d+#[^/@]+")) {
            return "redis-sentinel://" + text;
        }
        return text.matches("[^/@]+:\\d+") ? "redis://" + text : text;
    }

    private static Deployment parse(String uri, Map<String, String> environment) {
        return new ParsingConverter<>(text -> Deployment.parse(withScheme(text), environment)).convert(uri);
    }

    /**
     * Reads the URI of a source or target. If the URI has no password, that side's environment variables apply, or else
     * the general ones.
     *
     * @param side the prefix of the side's variables, such as {@code LOCKSTEP_SOURCE}
     */
    static Deployment parse(String uri, String side, Map<String, String> environment) {
        Map<String, String> forSide = new HashMap<>(environment);
        overrideIfSet(side + "_AUTH", PASSWORD_VARIABLE, forSide);
        overrideIfSet(side + "_SENTINEL_AUTH", SENTINEL_PASSWORD_VARIABLE, forSide);
        return parse(uri, forSide);
    }

    private static void overrideIfSet(String variable, String general, Map<String, String> environment) {
        String password = environment.get(variable);
        if (password != null && !password.isEmpty()) {
            environment.put(general, password);
        }
    }

    public static final class ForSource implements ITypeConverter<Deployment> {
        @Override
        public Deployment convert(String uri) {
            return parse(uri, "LOCKSTEP_SOURCE", System.getenv());
        }
    }

    public static final class ForTarget implements ITypeConverter<Deployment> {
        @Override
        public Deployment convert(String uri) {
            return parse(uri, "LOCKSTEP_TARGET", System.getenv());
        }
    }
}
