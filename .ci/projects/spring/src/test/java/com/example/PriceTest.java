package com.example;

/** The same once more, in the context that Spring has kept. */
class PriceTest extends CartTest {}
