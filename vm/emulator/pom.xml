<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-emulator</artifactId>
  <name>Queztl emulator</name>
  <properties><test.jit></test.jit></properties>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-machine</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-linux</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-surefire-plugin</artifactId>
        <!-- Tests call machine code of the host. -->
        <configuration><argLine>${test.jvmArgs}</argLine>
          <!-- Hardly anything in the tests would be hot otherwise. -->
          <systemPropertyVariables><queztl.cpu.threshold>2</queztl.cpu.threshold></systemPropertyVariables>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
