package dev.lockstep.doctor;

import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;

/**
 * Whether a server answered what it was asked.
 *
 * @param where names the server
 * @param refused why, for each question that it did not answer
 */
record Answers(Place where, Map<Question, String> refused) {

    Answers {
        refused = refused.isEmpty() ? Map.of() : new EnumMap<>(refused);
    }

    static Answers nothing(Place where, String why) {
        Map<Question, String> refused = new EnumMap<>(Question.class);
        EnumSet.allOf(Question.class).forEach(question -> refused.put(question, why));
        return new Answers(where, refused);
    }

    /** Whether it did not answer at all. */
    boolean isNothing() {
        return refused.size() == Question.values().length;
    }

    boolean answered(Set<Question> questions) {
        return questions.stream().noneMatch(refused::containsKey);
    }
}
