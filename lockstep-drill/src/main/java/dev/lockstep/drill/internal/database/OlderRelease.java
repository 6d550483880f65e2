package dev.lockstep.drill.internal.database;

import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** A class loader for Lockstep's classes and SQL files from the jar of an older release. Libraries such as Lettuce come from this JVM. */
final class OlderRelease extends URLClassLoader {

    OlderRelease(Path jar) {
        super(Reflection.jarUrls(jar), OlderRelease.class.getClassLoader());
        if (findResource("dev/lockstep/readthrough/CachedDatabase.class") == null) {
            throw new IllegalArgumentException("Invalid value for --older-release: " + jar
                    + " is not a lockstep.jar from a version that supports database caching");
        }
    }

    @Override
    protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (!name.startsWith("dev.lockstep.")) {
            return super.loadClass(name, resolve);
        }
        Class<?> loaded = findLoadedClass(name);
        return loaded == null ? findClass(name) : loaded;
    }

    @Override
    public @Nullable URL getResource(String name) {
        return name.startsWith("dev/lockstep/") ? findResource(name) : super.getResource(name);
    }

    /** Whether this release checks which server has answered a load. The first release does not, and caches a replica's answers. */
    boolean detectsReplicaLoads() {
        return findResource("dev/lockstep/readthrough/DatabasePrimary.class") != null
                || findResource("dev/lockstep/readthrough/internal/cache/primary/PrimaryVerifier.class") != null;
    }

    /** The older release's class of the same name. */
    Class<?> classFor(Class<?> type) throws ClassNotFoundException {
        return loadClass(type.getName());
    }
}
