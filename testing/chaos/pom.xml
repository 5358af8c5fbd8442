<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.monolock</groupId>
    <artifactId>monolock-parent</artifactId>
    <version>${revision}</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>monolock-chaos</artifactId>
  <name>Monolock chaos</name>
  <description>A program that lets several JVMs contend for locks while servers, links and clients fail, and then proves what Monolock guarantees.</description>

  <properties>
    <module.name>io.monolock.chaos</module.name>
    <test.forks>2</test.forks>
    <thorough.forks>2</thorough.forks>
    <maven.deploy.skip>true</maven.deploy.skip>
    <exec.skip>false</exec.skip>
    <exec.mainClass>io.monolock.chaos.Chaos</exec.mainClass>
    <!-- The settings of the chaos run in the test suite -->
    <chaos.seconds>60</chaos.seconds>
    <chaos.seed>1</chaos.seed>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.monolock</groupId>
      <artifactId>monolock-core</artifactId>
    </dependency>
    <dependency>
      <groupId>io.monolock</groupId>
      <artifactId>monolock-quorum</artifactId>
    </dependency>
    <dependency>
      <groupId>io.monolock</groupId>
      <artifactId>monolock-test</artifactId>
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
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <configuration>
          <!-- the program closes what it opened; Reactor's shared daemon threads may stay -->
          <cleanupDaemonThreads>false</cleanupDaemonThreads>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <chaos.seconds>${chaos.seconds}</chaos.seconds>
            <chaos.seed>${chaos.seed}</chaos.seed>
          </systemPropertyVariables>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
