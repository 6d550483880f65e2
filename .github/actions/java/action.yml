name: Set up Java and Maven
description: Puts JDK 25 and the Maven of the wrapper on the PATH.
runs:
  using: composite
  steps:
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
        cache: maven
    # The scripts call mvn, and that of the runner may be too old.
    - shell: bash
      run: |
        ./mvnw -B --version | tr -d '\r' | sed -n 's|^Maven home: \(.*\)|\1/bin|p' >> "$GITHUB_PATH"
