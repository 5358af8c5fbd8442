<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.springframework.boot</groupId>
    <artifactId>spring-boot-starter-parent</artifactId>
    <version>4.2.1</version>
    <relativePath/>
  </parent>
  <groupId>org.example</groupId>
  <artifactId>invoices</artifactId>
  <version>1.0</version>

  <properties>
    <java.version>17</java.version>
    <monolock.version>0.1.0-SNAPSHOT</monolock.version>
    <!-- Spring Boot 3 calls it spring-boot-starter-batch -->
    <batch.starter>spring-boot-starter-batch-jdbc</batch.starter>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>io.monolock</groupId>
        <artifactId>monolock-bom</artifactId>
        <version>${monolock.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>
  <dependencies>
    <dependency>
      <groupId>io.monolock</groupId>
      <artifactId>monolock-spring-boot-starter</artifactId>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>${batch.starter}</artifactId>
    </dependency>
    <dependency>
      <groupId>com.h2database</groupId>
      <artifactId>h2</artifactId>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-starter-test</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.monolock</groupId>
      <artifactId>monolock-test</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
