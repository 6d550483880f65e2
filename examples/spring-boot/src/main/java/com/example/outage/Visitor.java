package com.example.outage;

import java.io.IOException;

/** Somebody who asks the shop for one thing after the other. */
interface Visitor {

    /** Notes what is true now, for a comparison with the next answer. */
    void prepare();

    /** Sends a request and judges the answer. Throws an IOException if the request fails. */
    Outcome ask() throws IOException, InterruptedException;
}
