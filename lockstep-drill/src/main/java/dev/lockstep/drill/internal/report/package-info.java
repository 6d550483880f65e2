/**
 * Puts results into words, tables, pages and pictures. Knows no server. Begin at {@code ReportPage}.
 */
@NullMarked
package dev.lockstep.drill.internal.report;

import org.jspecify.annotations.NullMarked;
