<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-junit</artifactId>
  <name>Queztl JUnit</name>
  <description>Gives each test a fresh copy of a virtual machine that has booted.</description>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl</artifactId></dependency>
    <!-- The tests have their own, of JUnit 5 or 6. -->
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter-api</artifactId><scope>provided</scope></dependency>
  </dependencies>
</project>
