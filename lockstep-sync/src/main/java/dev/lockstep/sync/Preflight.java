package dev.lockstep.sync;

import java.util.List;

/**
 * The result of the checks on a source and a target before anything is copied. Immutable.
 *
 * @param findings those about the source first, then the target, then both
 */
public record Preflight(List<Finding> findings) {

    /** The severity of a finding. */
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
     * @param message what was observed, and why it matters
     * @param advice what to do; empty if nothing has to be done
     * @param unchecked whether the check could not be completed; the copy may still fail for that reason
     */
    public record Finding(Weight weight, String message, String advice, boolean unchecked) {

        /** The result of a check that was made. */
        public Finding(Weight weight, String message, String advice) {
            this(weight, message, advice, false);
        }

        /** The warning of a check that could not be made. */
        public static Finding unchecked(String message, String advice) {
            return new Finding(Weight.WARNING, message, advice, true);
        }

        /** The message, followed by the advice. */
        @Override
        public String toString() {
            return advice.isEmpty() ? message : message + ". " + advice;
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
