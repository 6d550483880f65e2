<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.lockstep</groupId>
    <artifactId>lockstep-parent</artifactId>
    <version>0.2.0</version>
  </parent>

  <artifactId>lockstep-format</artifactId>
  <name>lockstep-format</name>
  <description>Reads and converts the keys, replication streams, snapshots and append-only files of Redis and Valkey, for lockstep-sync.</description>

  <properties>
    <string.concat>inline</string.concat>
    <module.name>dev.lockstep.format</module.name>
    <javadoc.placeholder.phase>package</javadoc.placeholder.phase>
  </properties>

  <dependencies>
    <dependency>
      <!-- For slots, versions and messages, and for Netty's buffers. -->
      <groupId>dev.lockstep</groupId>
      <artifactId>lockstep-topology</artifactId>
    </dependency>

    <dependency>
      <!-- Has the listener that collects the output of all tests. -->
      <groupId>dev.lockstep</groupId>
      <artifactId>lockstep-local</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <!-- The made and recorded snapshots and commands, which the tests of lockstep-sync use too. -->
            <id>samples</id>
            <goals>
              <goal>test-jar</goal>
            </goals>
            <configuration>
              <!-- lockstep-sync needs the file also where nobody wants tests: maven.test.skip. It is empty then. -->
              <skip>false</skip>
              <excludes>
                <exclude>**/*Test.class</exclude>
                <exclude>**/*Test$*.class</exclude>
              </excludes>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
