/** Renders drill results as text, tables, HTML pages and SVG. It never contacts a server. Start reading at {@code ReportPage}. */
@NullMarked
package dev.lockstep.drill.internal.report;

import org.jspecify.annotations.NullMarked;
