<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-testcontainers</artifactId>
  <name>Queztl for Testcontainers</name>
  <description>Has Testcontainers find an engine that comes with the tests: no Docker, no root, no KVM.</description>
  <properties>
    <!-- Tests may run on older JVMs than the engine. -->
    <maven.compiler.release>17</maven.compiler.release>
  </properties>
  <dependencies>
    <!-- The engine is a process of its own, which these jars are for. -->
    <dependency>
      <groupId>io.queztl</groupId><artifactId>queztl-daemon</artifactId><scope>runtime</scope>
      <!-- The tests choose how they log. -->
      <exclusions><exclusion><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-hotspot</artifactId><version>${project.version}</version><scope>runtime</scope></dependency>
    <!-- The tests have their own, with all that it needs. -->
    <dependency>
      <groupId>org.testcontainers</groupId><artifactId>testcontainers</artifactId><version>2.0.5</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>com.github.docker-java</groupId><artifactId>docker-java-api</artifactId><version>3.7.1</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>com.github.docker-java</groupId><artifactId>docker-java-transport</artifactId><version>3.7.1</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- Testcontainers' own strategies need it to load. -->
    <dependency>
      <groupId>org.rnorth.duct-tape</groupId><artifactId>duct-tape</artifactId><version>1.0.8</version><scope>test</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
  </dependencies>
</project>
