/** What the database caches of one configured name or pattern share: settings, key mapping, the opened cache and its database. */
@NullMarked
package dev.lockstep.spring.internal.database.group;

import org.jspecify.annotations.NullMarked;
