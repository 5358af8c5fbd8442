<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.monolock</groupId>
    <artifactId>monolock-parent</artifactId>
    <version>${revision}</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>monolock-reactor-adapter-tck</artifactId>
  <name>Monolock for Reactor, verified</name>
  <description>Runs the operators of the adapter through the TCK of reactive streams, which needs TestNG and hence a module of its own.</description>

  <properties>
    <module.name>io.monolock.reactor.tck</module.name>
    <maven.deploy.skip>true</maven.deploy.skip>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.monolock</groupId>
      <artifactId>monolock-reactor-adapter</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.reactivestreams</groupId>
      <artifactId>reactive-streams-tck</artifactId>
      <version>${reactive-streams.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <skip>${thorough.skip}</skip>
          <!-- TestNG has no tags, and would treat these JUnit tags as its own groups. -->
          <groups combine.self="override"/>
          <excludedGroups combine.self="override"/>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
