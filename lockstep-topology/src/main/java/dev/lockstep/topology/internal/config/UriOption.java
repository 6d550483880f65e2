package dev.lockstep.topology.internal.config;

import java.util.Arrays;
import java.util.Optional;

/** The options in the query of a deployment's URI. Their comments are the source of docs/reference/options.md. */
enum UriOption {
    /** How long a whole call may take, including a failover and any pause of this process. Default: 15 s. */
    TIMEOUT("timeout"),
    /**
     * How long a node may stay silent before Lockstep checks whether it is down. This never fails a call. Default: 250 ms, or 1 s for
     * {@code sync}.
     */
    SOCKET_TIMEOUT("socketTimeout"),
    /** How long a server may take to accept a connection, and again for the handshake. Default: 1 s, or 4 s for {@code sync}. */
    CONNECT_TIMEOUT("connectTimeout"),
    /** How long the other host may acknowledge no packet before a connection is closed. Default: 15 s. */
    KEEP_ALIVE_TIMEOUT("keepAliveTimeout"),
    /** The name of the connections in {@code CLIENT LIST}. */
    CLIENT_NAME("clientName"),
    /** With {@code redis://}, a second address that leads to the replicas. */
    READER_ENDPOINT("readerEndpoint"),
    /** A file whose first line is the password of the data nodes. It is read again for each new connection. */
    PASSWORD_FILE("passwordFile"),
    /** The name under which the sentinels know the primary; the same as {@code #name}. */
    SENTINEL_MASTER_ID("sentinelMasterId"),
    /** The user for the sentinels. */
    SENTINEL_USERNAME("sentinelUsername"),
    /** The password for the sentinels. Default: the environment variable {@code REDIS_SENTINEL_PASSWORD}. */
    SENTINEL_PASSWORD("sentinelPassword"),
    /** A file with the password for the sentinels. */
    SENTINEL_PASSWORD_FILE("sentinelPasswordFile"),
    /** Whether the sentinels use TLS: {@code yes} or {@code no}. Default: as the scheme says. */
    SENTINEL_TLS("sentinelTls"),
    /** Whether calls wait while sentinels that this process cannot reach may have replaced its primary. Default: {@code yes}. */
    HOLD_WHEN_ISOLATED("holdWhenIsolated"),
    /** Replaces the addresses that servers announce, as in {@code 10.0.0.5:6379=localhost:7001,*=localhost}. */
    ADDRESS_TRANSLATION("addressTranslation"),
    /** The certificates to trust, as PEM. Default: the JVM's trust store. */
    CA_FILE("caFile"),
    /** The client's certificate chain, as PEM. */
    CERT_FILE("certFile"),
    /**
     * The client's key, as PEM (PKCS#8, PKCS#1 or SEC1). The file may also hold the certificate chain, or be a {@code .p12} or
     * {@code .pfx} key store.
     */
    KEY_FILE("keyFile"),
    /** The password of {@code keyFile}. */
    KEY_PASSWORD("keyPassword"),
    /** A file with the password of {@code keyFile}. */
    KEY_PASSWORD_FILE("keyPasswordFile"),
    /** {@code full} checks the certificate chain and the host name, {@code ca} only the chain, and {@code none} nothing. Default: {@code full}. */
    VERIFY_PEER("verifyPeer");

    private final String text;

    UriOption(String text) {
        this.text = text;
    }

    static Optional<UriOption> named(String text) {
        return Arrays.stream(values())
                .filter(option -> option.text.equals(text))
                .findAny();
    }

    /** The option's name in a URI. */
    @Override
    public String toString() {
        return text;
    }
}
