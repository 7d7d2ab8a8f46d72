<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-store</artifactId>
  <name>Queztl store</name>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-linux</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-images</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-devices</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-vmm</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-base</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-api</artifactId></dependency>
    <dependency><groupId>io.airlift</groupId><artifactId>aircompressor-v3</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
