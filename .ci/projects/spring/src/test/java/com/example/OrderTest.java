package com.example;

/** The same once more, in the context that Spring has kept. */
class OrderTest extends CartTest {}
