/** Turns findings and events into alarms, groups those of one failover, and delivers them to commands and webhooks with retries. */
@NullMarked
package dev.lockstep.watch.internal.alarm;

import org.jspecify.annotations.NullMarked;
