/**
 * One Spring application, with Lockstep and with pooled Lettuce, on the same servers. {@code Testbed} starts them and sends the requests,
 * and {@code Availability} compares them under faults.
 */
@NullMarked
package com.example.pair;

import org.jspecify.annotations.NullMarked;
