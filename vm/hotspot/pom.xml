<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-hotspot</artifactId>
  <name>Queztl HotSpot interface</name>
  <build>
    <!-- In the jar, for VMs that start from a program's class path. -->
    <resources><resource><directory>src/main/directives</directory></resource></resources>
    <plugins>
      <plugin>
        <!-- On the boot class path, not the module path. -->
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
        <configuration><outputDirectory>${project.basedir}/../../target/dist/boot</outputDirectory><finalName>queztl-hotspot</finalName></configuration>
      </plugin>
    </plugins>
  </build>
</project>
