version: 2
updates:
  # Covers the modules of the root POM. The sample projects in .ci/projects and examples/existing-app are not among them, and keep the
  # releases that they test.
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: weekly
    # These modules pin a release of Spring Boot and the libraries that it brings, which must change together. The starter stays on
    # Spring Boot 3.5, so that one jar works with Spring Boot 3 and 4.
    exclude-paths:
      - lockstep-spring-boot-starter/**
      - lockstep-spring-boot-test/**
      - lockstep-bench/**
      - examples/spring-boot/**
    # A dependency joins the first group that matches. A major update outside the first group gets its own pull request.
    groups:
      # Update docs/guides/database-cache.md, its translation and .ci/parts/driver in the same pull request.
      binlog:
        patterns:
          - io.debezium:mysql-binlog-connector-java
          - com.github.luben:zstd-jni
      maven:
        patterns: ["*"]
        update-types: [minor, patch]
    ignore:
      # Lettuce's types are part of our API, and Lettuce 8 removes some of them.
      - dependency-name: io.lettuce:lettuce-core
        update-types: ["version-update:semver-major"]
      # These bring the Redis and PostgreSQL binaries whose versions the manual and the licence notices name.
      - dependency-name: org.signal:embedded-redis
      - dependency-name: io.zonky.test.postgres:*

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/*]
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: npm
    directories: [/lockstep-watch/src/test/browser, /site]
    schedule:
      interval: monthly
    groups:
      npm:
        patterns: ["*"]
