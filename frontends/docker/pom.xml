<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-docker</artifactId>
  <name>Queztl docker</name>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-linux</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-images</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-devices</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-vmm</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-base</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-api</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-store</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-guests</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-node</artifactId></dependency>
    <!-- For the gRPC in it, which buildx speaks. -->
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-ratis</artifactId></dependency>
    <dependency><groupId>org.apache.commons</groupId><artifactId>commons-compress</artifactId></dependency>
    <dependency>
      <groupId>org.apache.sshd</groupId><artifactId>sshd-osgi</artifactId><version>2.21.0</version>
      <!-- It needs SLF4J only, which comes with Jetty. -->
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency>
      <!-- For the SSH client in it. -->
      <groupId>org.testcontainers</groupId><artifactId>testcontainers</artifactId><version>2.0.5</version><scope>test</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <!-- Only the daemon has this folder on its module path. -->
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
        <configuration><outputDirectory>${project.basedir}/../../target/dist/daemon</outputDirectory></configuration>
      </plugin>
    </plugins>
  </build>
</project>
