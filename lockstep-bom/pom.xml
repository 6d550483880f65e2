<?xml version="1.0" encoding="UTF-8"?>
<!-- Also the parent of the other poms: what is published is named here once, and so is what Maven Central asks of every pom. -->
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd" child.project.url.inherit.append.path="false">
  <modelVersion>4.0.0</modelVersion>

  <groupId>dev.lockstep</groupId>
  <artifactId>lockstep-bom</artifactId>
  <version>0.2.0</version>
  <packaging>pom</packaging>

  <name>lockstep-bom</name>
  <description>Bill of materials (BOM) for the Lockstep libraries.</description>
  <!-- lockstep.url, lockstep.maintainer and lockstep.email are parameters of a release. -->
  <url>${lockstep.url}</url>

  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0</url>
    </license>
  </licenses>

  <developers>
    <developer>
      <name>${lockstep.maintainer}</name>
      <email>${lockstep.email}</email>
      <url>${lockstep.url}</url>
    </developer>
  </developers>

  <scm child.scm.connection.inherit.append.path="false" child.scm.url.inherit.append.path="false">
    <connection>scm:git:${lockstep.url}</connection>
    <url>${lockstep.url}</url>
  </scm>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-local</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-local-database</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-topology</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-client</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-nearcache</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-readthrough</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-spring-boot-starter</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-spring-boot-test</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-doctor</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-proxy</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-sync</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-watch</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.lockstep</groupId>
        <artifactId>lockstep-drill</artifactId>
        <version>${project.version}</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <build>
    <pluginManagement>
      <plugins>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-enforcer-plugin</artifactId>
          <version>3.8.0</version>
        </plugin>
        <!-- Here, since Maven looks into the first pom to learn what spotless:apply means. -->
        <plugin>
          <groupId>com.diffplug.spotless</groupId>
          <artifactId>spotless-maven-plugin</artifactId>
          <version>3.12.0</version>
        </plugin>
        <!-- Published poms stand alone: no parent, no test dependencies, no open properties. -->
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>flatten-maven-plugin</artifactId>
          <version>1.10.2</version>
          <configuration>
            <outputDirectory>${project.build.directory}</outputDirectory>
          </configuration>
        </plugin>
      </plugins>
    </pluginManagement>
  </build>

  <profiles>
    <profile>
      <!-- Makes the bundle that Maven Central takes, and uploads nothing. docs/internals/releasing.md has the commands. -->
      <id>release</id>
      <build>
        <defaultGoal>deploy</defaultGoal>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-enforcer-plugin</artifactId>
            <inherited>false</inherited>
            <executions>
              <execution>
                <id>what-a-release-is-told</id>
                <goals>
                  <goal>enforce</goal>
                </goals>
                <configuration>
                  <rules>
                    <requireReleaseVersion>
                      <message>A release has a fixed version, and this is ${project.version}. docs/internals/releasing.md says how to set it.</message>
                    </requireReleaseVersion>
                    <requireProperty>
                      <property>lockstep.url</property>
                      <regex>https://[^ ]+</regex>
                      <message>Maven Central asks where the project lives: give the https address of its public repository, -Dlockstep.url=https://…</message>
                      <regexMessage>Maven Central asks where the project lives, and '${lockstep.url}' is no https address: give -Dlockstep.url=https://…</regexMessage>
                    </requireProperty>
                    <requireProperty>
                      <property>lockstep.maintainer</property>
                      <regex>[^&lt;&gt;&amp;,\s][^&lt;&gt;&amp;,\r\n]*</regex>
                      <message>A release names its maintainer: give -Dlockstep.maintainer='Jo Doe'</message>
                      <regexMessage>The maintainer '${lockstep.maintainer}' is empty, or has one of &lt; &gt; &amp; or a comma: give only a name, -Dlockstep.maintainer='Jo Doe'</regexMessage>
                    </requireProperty>
                    <requireProperty>
                      <property>lockstep.email</property>
                      <regex>[\w.+-]+@[\w.-]+</regex>
                      <message>A release names the address for reports of vulnerabilities: give -Dlockstep.email=…</message>
                      <regexMessage>'${lockstep.email}' is no email address: give -Dlockstep.email=name@example.org</regexMessage>
                    </requireProperty>
                  </rules>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-install-plugin</artifactId>
            <configuration>
              <skip>true</skip>
            </configuration>
          </plugin>
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>flatten-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>pom-of-the-bom</id>
                <phase>process-resources</phase>
                <inherited>false</inherited>
                <goals>
                  <goal>flatten</goal>
                </goals>
                <configuration>
                  <flattenMode>bom</flattenMode>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.sonatype.central</groupId>
            <artifactId>central-publishing-maven-plugin</artifactId>
            <version>0.12.0</version>
            <extensions>true</extensions>
            <configuration>
              <skipUpload>true</skipUpload>
              <excludeArtifacts>
                <excludeArtifact>lockstep-parent</excludeArtifact>
                <excludeArtifact>lockstep-cli</excludeArtifact>
                <excludeArtifact>lockstep-ops</excludeArtifact>
                <excludeArtifact>lockstep-bench</excludeArtifact>
                <excludeArtifact>examples</excludeArtifact>
                <excludeArtifact>examples-spring-boot</excludeArtifact>
              </excludeArtifacts>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <id>signed</id>
      <activation>
        <property>
          <name>gpg.keyname</name>
        </property>
      </activation>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-gpg-plugin</artifactId>
            <version>3.2.8</version>
            <executions>
              <execution>
                <id>signatures</id>
                <goals>
                  <goal>sign</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
