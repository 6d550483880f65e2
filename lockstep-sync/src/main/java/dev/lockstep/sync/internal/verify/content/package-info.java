/** Reads values element by element, in pages of bounded size, and hashes them into digests that do not depend on their encoding. */
@NullMarked
package dev.lockstep.sync.internal.verify.content;

import org.jspecify.annotations.NullMarked;
