/**
 * What the components of a cache share: its settings, clocks, random values, and warnings that are logged once. Not API.
 */
@NullMarked
package dev.lockstep.readthrough.internal.cache.config;

import org.jspecify.annotations.NullMarked;
