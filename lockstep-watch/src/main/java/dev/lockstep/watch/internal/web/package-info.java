/** The HTTP server: access checks, the static page, the JSON API and the Prometheus metrics. */
@NullMarked
package dev.lockstep.watch.internal.web;

import org.jspecify.annotations.NullMarked;
