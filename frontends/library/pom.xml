<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl</artifactId>
  <name>Queztl</name>
  <description>Virtual machines for Java programs and their tests, without KVM and without root.</description>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-node</artifactId></dependency>
    <!-- The VMs' processes run it. -->
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-runner</artifactId><scope>runtime</scope></dependency>
    <!-- For the boot class path of the VMs' processes. -->
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-hotspot</artifactId><version>${project.version}</version><scope>runtime</scope></dependency>
  </dependencies>
  <build>
    <pluginManagement>
      <plugins>
        <!-- The API's Javadoc is built even if a test of the release skips that of the other modules. -->
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-javadoc-plugin</artifactId><configuration><skip>false</skip></configuration></plugin>
      </plugins>
    </pluginManagement>
  </build>
</project>
