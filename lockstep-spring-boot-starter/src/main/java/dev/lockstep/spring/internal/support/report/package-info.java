/** What the starter tells the user: the configuration report, ineffective properties, health and meters. */
@NullMarked
package dev.lockstep.spring.internal.support.report;

import org.jspecify.annotations.NullMarked;
