package dev.lockstep.readthrough.internal.follow.mysql;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Accepts the server certificates that the JDBC driver accepts. The JDK's own check of the host would refuse some of them, such as one with
 * an IP address as its common name, and the binlog library's compares the reverse DNS name instead of the URL's host.
 *
 * @param issuers null to accept any issuer
 * @param host null to accept any name
 */
record ServerCertificateCheck(
        @Nullable X509TrustManager issuers, @Nullable String host, boolean isMariaDbDriver)
        implements X509TrustManager {

    private static final int DNS_NAME = 2;
    private static final int IP_ADDRESS = 7;

    private static final Pattern ADDRESS = Pattern.compile("[\\d.]+|.*:.*");

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        if (!isMariaDbDriver) { // MySQL's driver checks the dates in every mode
            for (X509Certificate certificate : chain) {
                certificate.checkValidity();
            }
        }
        if (issuers != null) {
            issuers.checkServerTrusted(chain, authType);
        }
        if (host != null) {
            checkHost(host, chain[0]);
        }
    }

    private void checkHost(String host, X509Certificate certificate) throws CertificateException {
        // MariaDB's driver looks for an address only among the addresses.
        boolean acceptsDnsNames = !(isMariaDbDriver && isAddress(host));
        List<String> names = new ArrayList<>();
        for (List<?> entry : Objects.requireNonNullElse(certificate.getSubjectAlternativeNames(), List.<List<?>>of())) {
            boolean isAddress = entry.get(0).equals(IP_ADDRESS);
            if (isAddress || entry.get(0).equals(DNS_NAME)) {
                String name = entry.get(1).toString();
                if (isAddress ? isSameAddress(host, name) : acceptsDnsNames && matches(host, name)) {
                    return;
                }
                names.add(name);
            }
        }
        // MySQL's driver tries the common name only if there are no alternative names, and MariaDB's always.
        String commonName = names.isEmpty() || isMariaDbDriver ? commonName(certificate) : null;
        if (commonName != null) {
            if (matches(host, commonName)) {
                return;
            }
            names.add(commonName);
        }
        throw new CertificateException("The database server's certificate does not match the URL's host, " + host
                + ". The certificate "
                + (names.isEmpty() ? "contains no host name" : "is for " + String.join(", ", names)));
    }

    private static @Nullable String commonName(X509Certificate certificate) throws CertificateException {
        try {
            return new LdapName(certificate.getSubjectX500Principal().getName())
                    .getRdns().stream()
                            .filter(part -> part.getType().equalsIgnoreCase("CN"))
                            .findFirst()
                            .map(part -> part.getValue().toString())
                            .orElse(null);
        } catch (InvalidNameException e) {
            throw new CertificateException("The subject of the server's certificate cannot be read", e);
        }
    }

    /** An asterisk stands for a part of the first label of a host name. */
    private static boolean matches(String host, String name) {
        int asterisk = name.indexOf('*');
        if (asterisk < 0 || asterisk > name.indexOf('.') || isAddress(host)) {
            return host.equalsIgnoreCase(name);
        }
        return host.matches("(?i)" + Pattern.quote(name.substring(0, asterisk)) + "[^.]*"
                + Pattern.quote(name.substring(asterisk + 1)));
    }

    private static boolean isAddress(String host) {
        return ADDRESS.matcher(host).matches();
    }

    @SuppressWarnings("AddressSelection") // literals, so there is no lookup
    private static boolean isSameAddress(String host, String address) {
        try {
            return (host.contains(":") && address.contains(":"))
                    ? InetAddress.getByName(host).equals(InetAddress.getByName(address))
                    : host.equals(address);
        } catch (UnknownHostException e) {
            return false;
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        throw new CertificateException("Client certificates are not verified by this trust manager");
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return issuers == null ? new X509Certificate[0] : issuers.getAcceptedIssuers();
    }
}
