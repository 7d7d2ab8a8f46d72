<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-testkit</artifactId>
  <name>Queztl testkit</name>
  <properties><maven.deploy.skip>true</maven.deploy.skip><maven.javadoc.skip>true</maven.javadoc.skip></properties>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-linux</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-machine</artifactId></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId></dependency>
    <dependency><groupId>org.awaitility</groupId><artifactId>awaitility</artifactId></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId></dependency>
  </dependencies>
</project>
