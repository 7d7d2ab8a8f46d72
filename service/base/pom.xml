<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-base</artifactId>
  <name>Queztl base</name>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-linux</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-machine</artifactId></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-core</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <!-- Writes the version into BuildStamp. -->
        <groupId>org.codehaus.mojo</groupId><artifactId>templating-maven-plugin</artifactId><version>3.2.0</version>
        <executions><execution><goals><goal>filter-sources</goal></goals></execution></executions>
      </plugin>
    </plugins>
  </build>
</project>
