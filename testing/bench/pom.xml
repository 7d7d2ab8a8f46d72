<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-bench</artifactId>
  <name>Queztl bench</name>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-cli</artifactId></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-vmm</artifactId></dependency>
    <dependency><groupId>org.tukaani</groupId><artifactId>xz</artifactId></dependency>
    <dependency><groupId>io.airlift</groupId><artifactId>aircompressor-v3</artifactId></dependency>
    <!-- For its one-node Ceph. -->
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-testkit</artifactId></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <!-- What './dev bench' starts with. -->
            <id>classpath</id>
            <phase>package</phase>
            <goals><goal>build-classpath</goal></goals>
            <configuration>
              <includeScope>runtime</includeScope>
              <outputFile>${project.build.directory}/bench.classpath</outputFile>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
      </plugin>
    </plugins>
  </build>
</project>
