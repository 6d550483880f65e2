package dev.lockstep.sync;

import java.util.List;

/**
 * The findings about a source and a target before anything is copied, and what is to be expected. Immutable.
 *
 * @param findings of the source first, then of the target, then of both
 */
public record Preflight(List<Finding> findings) {

    /** What a finding means for the copy. */
    public enum Weight {
        /** All is well. */
        OK,
        /** The finding may cause harm, or a surprise. */
        WARNING,
        /** The copy cannot begin, or cannot stay equal. */
        FAILS
    }

    /**
     * One finding.
     *
     * @param seen what there is, and why it matters
     * @param advice what to do; empty if nothing has to be done
     * @param unchecked whether it warns of a check that could not be made, or only in part; the copy may still fail for that cause
     */
    public record Finding(Weight weight, String seen, String advice, boolean unchecked) {

        /** The result of a check that was made. */
        public Finding(Weight weight, String seen, String advice) {
            this(weight, seen, advice, false);
        }

        /** The warning of a check that could not be made. */
        public static Finding unchecked(String seen, String advice) {
            return new Finding(Weight.WARNING, seen, advice, true);
        }

        /** What was seen, followed by the advice. */
        @Override
        public String toString() {
            return advice.isEmpty() ? seen : seen + ". " + advice;
        }
    }

    public Preflight {
        findings = List.copyOf(findings);
    }

    /** Whether no finding prevents the copy. Some may be {@link Finding#unchecked()}. */
    public boolean isClear() {
        return obstacles().isEmpty();
    }

    /** The findings that prevent the copy. */
    public List<Finding> obstacles() {
        return findings.stream()
                .filter(finding -> finding.weight() == Weight.FAILS)
                .toList();
    }
}
