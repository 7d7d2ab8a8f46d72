<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-linux</artifactId>
  <name>Queztl linux</name>
  <properties>
    <!-- The one module that may call restricted FFM methods. -->
    <lint.more>,-restricted</lint.more>
  </properties>
  <dependencies>
  </dependencies>
</project>
