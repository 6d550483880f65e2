package dev.lockstep.cli;

import java.io.IOException;
import java.io.InputStream;
import java.lang.invoke.LambdaConversionException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Collections;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.regex.Pattern;

/**
 * The training run from which the launcher builds its class data sharing (CDS) archive. No server is available then, so it loads the
 * classes that {@code sync} needs by name, and links their lambdas.
 */
final class ClassArchive {
    private static final Pattern CLASSES = Pattern.compile(
            "(dev/lockstep/(sync/|topology/|cli/data/|cli/shared/)|io/lettuce/core/(protocol/|RedisHandshake))[^-]*\\.class");

    private ClassArchive() {}

    public static void main(String[] args) throws IOException {
        try (JarFile jar = new JarFile(System.getProperty("java.class.path"))) {
            for (JarEntry entry : Collections.list(jar.entries())) {
                if (CLASSES.matcher(entry.getName()).matches()) {
                    load(jar, entry);
                }
            }
        }
        // Only a connection that opens loads the code that sends a command. Nothing needs to answer it.
        try (ServerSocket silent = new ServerSocket(0, 0, InetAddress.getByAddress(new byte[] {127, 0, 0, 1}))) {
            String uri = "redis-sentinel://127.0.0.1:" + silent.getLocalPort()
                    + "?timeout=500ms&socketTimeout=100ms#warm-up";
            Main.main(new String[] {"status", "--color", "always", uri});
        }
    }

    @SuppressWarnings("ReturnValueIgnored")
    private static void load(JarFile jar, JarEntry entry) throws IOException {
        String name = entry.getName().replace(".class", "").replace('/', '.');
        try (InputStream in = jar.getInputStream(entry)) {
            Class<?> type = Class.forName(name, false, ClassArchive.class.getClassLoader());
            // The JVM archives a lambda only if its class and its nest host are linked, which reflection does.
            type.getDeclaredConstructors();
            type.getNestHost().getDeclaredConstructors();
            Lambdas.link(type, in.readAllBytes());
        } catch (ReflectiveOperationException
                | LambdaConversionException
                | LinkageError
                | TypeNotPresentException needsAnOptionalLibrary) {
            // the command does not use it either
        }
    }
}
