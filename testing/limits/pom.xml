<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-test-limits</artifactId>
  <name>Queztl test limits</name>
  <description>What every test has: a time limit, evidence of a failure, a record of its costs, waits and ports. It uses no other module, because all of them have it for their tests.</description>
  <properties><maven.deploy.skip>true</maven.deploy.skip><maven.javadoc.skip>true</maven.javadoc.skip></properties>
  <dependencies>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter-api</artifactId></dependency>
    <dependency><groupId>org.awaitility</groupId><artifactId>awaitility</artifactId></dependency>
  </dependencies>
</project>
