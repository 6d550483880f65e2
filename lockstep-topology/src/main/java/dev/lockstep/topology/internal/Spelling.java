package dev.lockstep.topology.internal;

import java.util.Collection;
import java.util.List;

/** Suggests the word that a user who made a typo may have meant. */
public final class Spelling {
    private static final int MAX_DISTANCE = 2;

    private Spelling() {}

    /** The nearest words, and those that start with the typed text; none if all are too different. */
    public static List<String> nearest(String typed, Collection<String> words) {
        int maxDistance = Math.min(MAX_DISTANCE, typed.length() / 2);
        int minDistance =
                words.stream().mapToInt(word -> distance(typed, word)).min().orElse(Integer.MAX_VALUE);
        return words.stream()
                .filter(word -> (typed.length() > 1 && word.startsWith(typed))
                        || (minDistance <= maxDistance && distance(typed, word) == minDistance))
                .toList();
    }

    /** The edit distance: how many letters were omitted, added, replaced, or swapped with a neighbour. */
    private static int distance(String typed, String word) {
        int[][] distance = new int[typed.length() + 1][word.length() + 1];
        for (int i = 0; i <= typed.length(); i++) {
            for (int j = 0; j <= word.length(); j++) {
                if (i == 0 || j == 0) {
                    distance[i][j] = i + j;
                    continue;
                }
                boolean same = typed.charAt(i - 1) == word.charAt(j - 1);
                int minDistance = Math.min(
                        distance[i - 1][j - 1] + (same ? 0 : 1), 1 + Math.min(distance[i - 1][j], distance[i][j - 1]));
                boolean transposed = i > 1
                        && j > 1
                        && typed.charAt(i - 1) == word.charAt(j - 2)
                        && typed.charAt(i - 2) == word.charAt(j - 1);
                distance[i][j] = transposed ? Math.min(minDistance, distance[i - 2][j - 2] + 1) : minDistance;
            }
        }
        return distance[typed.length()][word.length()];
    }
}
