package dev.lockstep.readthrough.internal.follow.rule;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What readers must know of the database's catalog to name the rows of a key. Followers publish it in Redis, since migrations change it.
 *
 * @param kindsByRule the kinds of each rule's columns
 * @param tenants the canonical texts that the wildcard in a key can stand for
 */
public record KeyCatalog(List<List<KeyKind>> kindsByRule, SortedSet<String> tenants) {

    /** For rules that have not been resolved yet. */
    public static KeyCatalog unknown(List<Rule> rules) {
        return new KeyCatalog(
                rules.stream()
                        .map(rule -> Collections.nCopies(rule.columns().size(), KeyKind.OPAQUE))
                        .toList(),
                new TreeSet<>());
    }

    /** The kinds and then the tenants, URL-encoded and separated by spaces. */
    public String encode() {
        return Stream.concat(
                        kindsByRule.stream().flatMap(List::stream).map(KeyKind::name),
                        tenants.stream().map(tenant -> URLEncoder.encode(tenant, UTF_8)))
                .collect(Collectors.joining(" "));
    }

    /** Returns null if the text cannot be parsed. */
    public static @Nullable KeyCatalog decode(String encoded, List<Rule> rules) {
        Iterator<String> words = List.of(encoded.split(" ", -1)).iterator();
        try {
            List<List<KeyKind>> kinds = rules.stream()
                    .map(rule -> rule.columns().stream()
                            .map(column -> KeyKind.valueOf(words.next()))
                            .toList())
                    .toList();
            SortedSet<String> tenants = new TreeSet<>();
            words.forEachRemaining(tenant -> tenants.add(URLDecoder.decode(tenant, UTF_8)));
            return new KeyCatalog(kinds, tenants);
        } catch (IllegalArgumentException | NoSuchElementException e) {
            return null;
        }
    }
}
