<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.monolock</groupId>
    <artifactId>monolock-parent</artifactId>
    <version>${revision}</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>monolock-simulation</artifactId>
  <name>Monolock simulation</name>
  <description>Runs lockers and the Redis store in virtual time, injects faults, and checks the guarantees after every event.</description>

  <properties>
    <module.name>io.monolock.simulation</module.name>
    <thorough.forks>2</thorough.forks>
    <maven.deploy.skip>true</maven.deploy.skip>
    <exec.skip>false</exec.skip>
    <exec.mainClass>io.monolock.simulation.Simulation</exec.mainClass>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.monolock</groupId>
      <artifactId>monolock-core</artifactId>
      <exclusions>
        <!-- the script and waiting classes must run without it -->
        <exclusion>
          <groupId>io.lettuce</groupId>
          <artifactId>lettuce-core</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>io.monolock</groupId>
      <artifactId>monolock-quorum</artifactId>
    </dependency>
    <dependency>
      <groupId>party.iroiro.luajava</groupId>
      <artifactId>lua51</artifactId>
    </dependency>
    <dependency>
      <groupId>party.iroiro.luajava</groupId>
      <artifactId>lua51-platform</artifactId>
      <classifier>natives-desktop</classifier>
      <scope>runtime</scope>
    </dependency>
    <dependency>
      <groupId>info.picocli</groupId>
      <artifactId>picocli</artifactId>
    </dependency>
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.monolock</groupId>
      <artifactId>monolock-test-defaults</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <configuration>
          <!-- the program leaves nothing running; Reactor's shared daemon threads may stay -->
          <cleanupDaemonThreads>false</cleanupDaemonThreads>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Adds the test dependencies unless the program is run, which happens after the compile phase, when no test jar exists yet. -->
    <profile>
      <id>contract</id>
      <activation>
        <property>
          <name>!exec.args</name>
        </property>
      </activation>
      <dependencies>
        <dependency>
          <groupId>io.monolock</groupId>
          <artifactId>monolock-core</artifactId>
          <version>${revision}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.monolock</groupId>
          <artifactId>monolock-test</artifactId>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
