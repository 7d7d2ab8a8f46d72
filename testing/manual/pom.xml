<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-manual</artifactId>
  <name>Queztl manual</name>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-cli</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-daemon</artifactId></dependency>
  </dependencies>
</project>
