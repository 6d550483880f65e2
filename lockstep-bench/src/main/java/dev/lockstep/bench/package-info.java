/** Benchmarks of Lockstep beside other clients. Each is a program that a reader can run. They are not published. */
@NullMarked
package dev.lockstep.bench;

import org.jspecify.annotations.NullMarked;
