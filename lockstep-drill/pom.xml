<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.lockstep</groupId>
    <artifactId>lockstep-parent</artifactId>
    <version>0.2.0</version>
  </parent>

  <artifactId>lockstep-drill</artifactId>
  <name>lockstep-drill</name>
  <description>Fault-injection tests that check consistency on real servers, with plain Lettuce as a baseline.</description>

  <properties>
    <module.name>dev.lockstep.drill</module.name>
    <javadoc.placeholder.phase>package</javadoc.placeholder.phase>
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.lockstep</groupId>
      <artifactId>lockstep-client</artifactId>
    </dependency>

    <dependency>
      <groupId>dev.lockstep</groupId>
      <artifactId>lockstep-nearcache</artifactId>
    </dependency>

    <dependency>
      <groupId>dev.lockstep</groupId>
      <artifactId>lockstep-sync</artifactId>
    </dependency>

    <dependency>
      <groupId>dev.lockstep</groupId>
      <artifactId>lockstep-readthrough</artifactId>
    </dependency>

    <dependency>
      <groupId>dev.lockstep</groupId>
      <artifactId>lockstep-local</artifactId>
    </dependency>

    <dependency>
      <groupId>dev.lockstep</groupId>
      <artifactId>lockstep-local-database</artifactId>
    </dependency>

    <dependency>
      <groupId>com.zaxxer</groupId>
      <artifactId>HikariCP</artifactId>
    </dependency>

    <dependency>
      <groupId>org.snakeyaml</groupId>
      <artifactId>snakeyaml-engine</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <executions>
          <execution>
            <id>guard</id>
            <phase>process-resources</phase>
            <goals>
              <goal>copy-resources</goal>
            </goals>
            <configuration>
              <outputDirectory>${project.build.outputDirectory}/dev/lockstep/drill/internal/faults</outputDirectory>
              <resources>
                <resource>
                  <directory>${project.basedir}/../deploy</directory>
                  <includes>
                    <include>guard.sh</include>
                  </includes>
                </resource>
              </resources>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
