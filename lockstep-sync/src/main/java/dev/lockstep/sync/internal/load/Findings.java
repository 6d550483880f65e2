package dev.lockstep.sync.internal.load;

import java.util.List;

/**
 * What a check without a target has found, as sentences.
 *
 * @param damage what a load into any target would refuse
 * @param warnings what only some targets take
 */
public record Findings(List<String> damage, List<String> warnings) {}
