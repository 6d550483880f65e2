/** All access to other libraries' non-public members. The configuration report names any feature that a missing member turns off. */
@NullMarked
package dev.lockstep.spring.internal.support.reflect;

import org.jspecify.annotations.NullMarked;
