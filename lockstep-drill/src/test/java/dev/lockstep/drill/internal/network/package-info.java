/**
 * Drills and a measurement with real packet faults, between hosts in network namespaces. {@code .ci/parts/network} starts them, because
 * they need root and namespaces of their own. Start reading at {@code NetworkDrill} or {@code PromotionDrill}.
 */
@NullMarked
package dev.lockstep.drill.internal.network;

import org.jspecify.annotations.NullMarked;
