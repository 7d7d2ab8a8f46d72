<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-cli</artifactId>
  <name>Queztl cli</name>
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
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-runner</artifactId></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <!-- The launcher's module path: this jar and all it needs, in one folder. -->
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
        <configuration><outputDirectory>${project.basedir}/../../target/dist</outputDirectory></configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>dist</id>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <outputDirectory>${project.basedir}/../../target/dist</outputDirectory>
              <includeScope>runtime</includeScope>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
