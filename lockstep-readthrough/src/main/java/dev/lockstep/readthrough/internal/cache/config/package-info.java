/** What the components of a cache share: its settings, clocks, random values, and warnings that are logged once. */
@NullMarked
package dev.lockstep.readthrough.internal.cache.config;

import org.jspecify.annotations.NullMarked;
