package dev.lockstep.topology;

import io.netty.handler.ssl.SslContextBuilder;
import java.security.KeyManagementException;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.SecureRandom;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLContextSpi;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLServerSocketFactory;
import javax.net.ssl.SSLSessionContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/** A context for TLS that somebody else has set up, in the form in which Netty takes one. */
final class GivenSslContext extends Provider {
    /* Lettuce has Netty make a context for each connection, and Netty has the JDK make it by the provider that it is given.
     * This provider makes none: it always hands out the one that there is, and ignores what it shall be set up with. */

    private static final long serialVersionUID = 1;

    GivenSslContext(SSLContext context) {
        super("lockstep-ready-tls", "1", "Hands out one SSLContext that is set up already");
        putService(new Service(this, "SSLContext", "TLS", Handed.class.getName(), null, null) {
            @Override
            public Object newInstance(@Nullable Object parameter) throws NoSuchAlgorithmException {
                return new Handed(context);
            }
        });
    }

    /** Has connections use it. */
    void use(SslContextBuilder ssl) {
        ssl.sslContextProvider(this);
    }

    /** Passes on what is asked of it. */
    private static final class Handed extends SSLContextSpi {
        private final SSLContext context;

        Handed(SSLContext context) {
            this.context = context;
        }

        @Override
        protected void engineInit(
                KeyManager @Nullable [] keys, TrustManager @Nullable [] trusted, @Nullable SecureRandom random)
                throws KeyManagementException {
            // it is set up
        }

        @Override
        protected SSLSocketFactory engineGetSocketFactory() {
            return context.getSocketFactory();
        }

        @Override
        protected SSLServerSocketFactory engineGetServerSocketFactory() {
            return context.getServerSocketFactory();
        }

        @Override
        protected SSLEngine engineCreateSSLEngine() {
            return context.createSSLEngine();
        }

        @Override
        protected SSLEngine engineCreateSSLEngine(String host, int port) {
            return context.createSSLEngine(host, port);
        }

        @Override
        protected SSLSessionContext engineGetServerSessionContext() {
            return context.getServerSessionContext();
        }

        @Override
        protected SSLSessionContext engineGetClientSessionContext() {
            return context.getClientSessionContext();
        }

        @Override
        protected SSLParameters engineGetDefaultSSLParameters() {
            return context.getDefaultSSLParameters();
        }

        @Override
        protected SSLParameters engineGetSupportedSSLParameters() {
            return context.getSupportedSSLParameters();
        }
    }
}
