<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-api</artifactId>
  <name>Queztl api</name>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-linux</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-images</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-devices</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-vmm</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-base</artifactId></dependency>
    <dependency><groupId>commons-io</groupId><artifactId>commons-io</artifactId></dependency>
  </dependencies>
</project>
