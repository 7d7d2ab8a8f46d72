<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-daemon</artifactId>
  <name>Queztl daemon</name>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-docker</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-cluster</artifactId></dependency>
    <!-- Its main class starts the daemon. -->
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-cli</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-exposition-textformats</artifactId></dependency>
    <dependency><groupId>org.eclipse.jetty</groupId><artifactId>jetty-server</artifactId></dependency>
    <dependency><groupId>org.eclipse.jetty</groupId><artifactId>jetty-unixdomain-server</artifactId></dependency>
    <dependency><groupId>org.eclipse.jetty.websocket</groupId><artifactId>jetty-websocket-jetty-server</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <!-- What only the daemon needs is in a folder of its own: other commands never look there. -->
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
        <configuration><outputDirectory>${project.basedir}/../../target/dist/daemon</outputDirectory></configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>dist</id>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <outputDirectory>${project.basedir}/../../target/dist/daemon</outputDirectory>
              <includeScope>runtime</includeScope>
              <includeGroupIds>io.prometheus,org.apache.sshd,org.eclipse.jetty,org.eclipse.jetty.websocket,org.slf4j</includeGroupIds>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
