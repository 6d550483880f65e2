package dev.lockstep.spring.internal;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.util.PatternMatchUtils;

/** The cache names and patterns under one group of properties, such as {@code lockstep.near-cache}. */
public final class CacheNames {

    /** Many cache managers read an expiry from a name such as {@code user#30m}, which then has the keys of {@code user}. */
    private static final Pattern OPTIONS = Pattern.compile("#[^:]*");

    private static final Pattern OPTIONAL_SEGMENT = Pattern.compile("^\\*:+|:+\\*$");

    /** The most specific first. */
    private final List<String> patterns;

    public CacheNames(Collection<String> patterns) {
        this.patterns = patterns.stream()
                .sorted(Comparator.comparing(CacheNames::hasWildcard)
                        .thenComparing(pattern -> -pattern.length())
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
    }

    public List<String> patterns() {
        return patterns;
    }

    /** The most specific name or pattern that covers a cache; null if none does. {@code role:*} also covers {@code role}. */
    public @Nullable String match(String name, boolean ignoreOptions) {
        if (patterns.contains(name)) {
            return name;
        }
        String subject = ignoreOptions ? withoutOptions(name) : name;
        for (String pattern : patterns) {
            String glob = ignoreOptions ? withoutOptions(pattern) : pattern;
            if (PatternMatchUtils.simpleMatch(glob, subject)
                    || PatternMatchUtils.simpleMatch(
                            OPTIONAL_SEGMENT.matcher(glob).replaceAll(""), subject)) {
                return pattern;
            }
        }
        return null;
    }

    /** The name or pattern that applies to the caches of another group's pattern as a whole. */
    public @Nullable String matchPattern(String pattern, boolean ignoreOptions) {
        String match = match(pattern, ignoreOptions);
        return match != null ? match : match(stem(pattern), ignoreOptions);
    }

    public static boolean hasWildcard(String pattern) {
        return pattern.contains("*");
    }

    public static String withoutOptions(String name) {
        return OPTIONS.matcher(name).replaceAll("");
    }

    /** The longest literal part of a pattern. */
    public static String stem(String pattern) {
        return Stream.of(pattern.split(":*\\*:*", -1))
                .max(Comparator.comparingInt(String::length))
                .orElseThrow();
    }

    /** The property name for a pattern, as it is written in a properties file. */
    public static String property(String group, String pattern) {
        return group + "." + (pattern.matches("[\\w-]+") ? pattern : "[" + pattern.replace(":", "\\:") + "]");
    }
}
