<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.monolock</groupId>
    <artifactId>monolock-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>monolock-bom</artifactId>
  <packaging>pom</packaging>
  <name>Monolock BOM</name>
  <description>Aligns the versions of all Monolock artifacts. It manages no third-party dependencies.</description>

  <dependencyManagement>
    <!-- project.version stays as it is in the published file, which has no parent and no properties -->
    <dependencies>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-core</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-quorum</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-micrometer</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-reactor-adapter</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-blocking-adapter</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-kotlin-coroutines-adapter</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-kotlin-coroutines-test</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-spring-boot-starter</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-test</artifactId>
        <version>${project.version}</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>flatten-maven-plugin</artifactId>
        <configuration>
          <flattenMode>bom</flattenMode>
          <pomElements>
            <!-- only the entries of this file, not those inherited from the parent -->
            <dependencyManagement>interpolate</dependencyManagement>
            <properties>remove</properties>
          </pomElements>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
