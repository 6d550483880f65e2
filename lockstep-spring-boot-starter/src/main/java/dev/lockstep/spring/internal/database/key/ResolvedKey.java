package dev.lockstep.spring.internal.database.key;

import dev.lockstep.readthrough.Namespace;
import java.util.List;
import java.util.Objects;

/**
 * A cache key as Spring's configuration converts it on the calling thread.
 *
 * @param namespace derived from the key prefix, which may depend on the thread's tenant
 * @param original the application's key
 * @param text the key converted to a string
 */
public record ResolvedKey(Namespace namespace, String prefix, Object original, String text) {

    /** The key to pass to the underlying cache: the text, plus the original's structure if different keys could have the same text. */
    public Object structured() {
        return StructuredKey.of(original, text);
    }

    /** The key as follow rules see it: a value, a text, or the list of several arguments. */
    public Object columnValues() {
        if (original instanceof Enum<?> constant) {
            // After a conversion the column may hold either text, so return something that fits no rule.
            return text.equals(constant.name()) ? text : List.of();
        }
        return Objects.requireNonNull(StructuredKey.unwrapSimpleKey(original));
    }

    public boolean isSameEntry(ResolvedKey other) {
        return text.equals(other.text) && namespace.equals(other.namespace);
    }
}
