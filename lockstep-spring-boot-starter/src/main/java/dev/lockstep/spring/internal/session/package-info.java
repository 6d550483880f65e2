/** Read-your-writes across HTTP requests: the session of a request, and the token that carries it in a cookie or header. */
@NullMarked
package dev.lockstep.spring.internal.session;

import org.jspecify.annotations.NullMarked;
