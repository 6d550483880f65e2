package dev.lockstep.spring.internal.cache.common;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.util.PatternMatchUtils;

/** Matches cache names against the names and patterns configured under one property prefix, such as {@code lockstep.near-cache}. */
public final class CacheNames {

    /**
     * The options in a cache name, such as {@code #30m} in {@code user#30m}. Many custom cache managers parse them as a TTL and strip them,
     * so both {@code user#30m} and {@code user} name the same cache.
     */
    private static final Pattern OPTIONS = Pattern.compile("#[^:]*");

    /** A leading {@code *:} or trailing {@code :*} in a pattern, which a matching name may omit. */
    private static final Pattern OPTIONAL_SEGMENT = Pattern.compile("^\\*:+|:+\\*$");

    /** The most specific first: exact names, and then patterns from the longest to the shortest. */
    private final List<String> patternsAndExclusions;

    private final List<String> patterns;
    private final Set<String> exclusions;

    public CacheNames(Collection<String> patterns) {
        this(patterns, Set.of());
    }

    /** @param exclusions patterns that switch a feature off: a cache whose most specific match is an exclusion has no match */
    public CacheNames(Collection<String> patterns, Set<String> exclusions) {
        this.exclusions = exclusions;
        patternsAndExclusions = Stream.concat(patterns.stream(), exclusions.stream())
                .sorted(Comparator.comparing(CacheNames::hasWildcard)
                        .thenComparingInt(pattern -> -pattern.length())
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
        this.patterns = patternsAndExclusions.stream()
                .filter(pattern -> !exclusions.contains(pattern))
                .toList();
    }

    public List<String> patterns() {
        return patterns;
    }

    /** The most specific name or pattern that covers a cache; null if none does. {@code role:*} also covers {@code role}. */
    public @Nullable String match(String name, boolean ignoreOptions) {
        String match = findMostSpecific(name, ignoreOptions);
        return match == null || exclusions.contains(match) ? null : match;
    }

    /** Whether any name or pattern covers a cache, ignoring options. */
    public boolean covers(String name) {
        return match(name, /* ignoreOptions= */ true) != null;
    }

    /** Whether this is the most specific name or pattern that covers a cache, ignoring options. */
    public boolean isBestMatch(String pattern, String name) {
        return pattern.equals(match(name, /* ignoreOptions= */ true));
    }

    private @Nullable String findMostSpecific(String name, boolean ignoreOptions) {
        if (patternsAndExclusions.contains(name)) {
            return name;
        }
        String subject = ignoreOptions ? withoutOptions(name) : name;
        for (String pattern : patternsAndExclusions) {
            String glob = ignoreOptions ? withoutOptions(pattern) : pattern;
            if (PatternMatchUtils.simpleMatch(glob, subject)
                    || PatternMatchUtils.simpleMatch(
                            OPTIONAL_SEGMENT.matcher(glob).replaceAll(""), subject)) {
                return pattern;
            }
        }
        return null;
    }

    /**
     * Like {@link #match}, but the argument is itself a pattern. For example, this finds the near-cache setting for the database caches
     * {@code role:*}. If nothing covers that text, it tries the {@link #stem}, so that a setting for {@code role} applies too.
     */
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

    /** The longest literal part of a pattern, such as {@code role} for {@code role:*}. */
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
