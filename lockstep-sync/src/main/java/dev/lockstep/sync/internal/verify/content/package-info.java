/**
 * Reads values element by element, in pages of bounded size, and hashes them into digests that do not depend on their encoding.
 *
 * <p>An <em>element</em> has a <em>name</em> and a <em>body</em>: field and value, member and score, or position and bytes. A <em>page</em>
 * is a reply of about 256 KiB.
 */
@NullMarked
package dev.lockstep.sync.internal.verify.content;

import org.jspecify.annotations.NullMarked;
