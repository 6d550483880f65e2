package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Namespace;

/**
 * A cache key as Spring's configuration converts it on the calling thread.
 *
 * @param namespace derived from the key prefix, which may depend on the thread's tenant
 * @param original the application's key
 * @param text the key converted to a string
 */
record ResolvedKey(Namespace namespace, Object original, String text) {

    /** The key to pass to the underlying cache: the text, plus the original's structure if different keys could have the same text. */
    Object structured() {
        return StructuredKey.of(original, text);
    }

    boolean isSameEntry(ResolvedKey other) {
        return text.equals(other.text) && namespace.equals(other.namespace);
    }
}
