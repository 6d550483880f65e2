package com.example;

import org.springframework.boot.autoconfigure.SpringBootApplication;

/** An application that has nothing but what Spring Boot makes for Redis. */
@SpringBootApplication
public class Shop {}
