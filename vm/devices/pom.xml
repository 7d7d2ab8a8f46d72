<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-devices</artifactId>
  <name>Queztl devices</name>
  <properties><test.forks>2</test.forks></properties>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-machine</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-linux</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-images</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-surefire-plugin</artifactId>
        <!-- The package of the tests' shared contract has no tests of its own, so surefire does not open it. -->
        <configuration><argLine>${test.jvmArgs} --add-opens io.queztl.devices/io.queztl.devices=ALL-UNNAMED --add-opens io.queztl.devices/io.queztl.devices.virtio=ALL-UNNAMED</argLine></configuration>
      </plugin>
    </plugins>
  </build>
</project>
