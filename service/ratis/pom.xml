<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>0.1.0-SNAPSHOT</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-ratis</artifactId>
  <name>Queztl ratis</name>
  <description>
    Apache Ratis in one jar. As published it does not load on the module path, because its jars share packages.
  </description>
  <properties>
    <ratis.version>3.3.0</ratis.version>
  </properties>
  <dependencies>
    <!-- Optional, so that other modules see only the merged jar. -->
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-server</artifactId><version>${ratis.version}</version><optional>true</optional></dependency>
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-grpc</artifactId><version>${ratis.version}</version><optional>true</optional></dependency>
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-metrics-default</artifactId><version>${ratis.version}</version><optional>true</optional></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <!-- The merge starts from an empty jar, not from the result of the last build. -->
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
        <configuration><forceCreation>true</forceCreation><outputDirectory>${project.build.directory}</outputDirectory></configuration>
        <!-- Early, because "mvn test" needs the merged jar too. -->
        <executions><execution><id>default-jar</id><phase>process-classes</phase></execution></executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-shade-plugin</artifactId><version>3.6.2</version>
        <executions>
          <execution>
            <phase>process-test-sources</phase>
            <goals><goal>shade</goal></goals>
            <configuration>
              <createDependencyReducedPom>false</createDependencyReducedPom>
              <artifactSet><includes><include>org.apache.ratis:*</include></includes></artifactSet>
              <filters>
                <filter>
                  <artifact>org.apache.ratis:*</artifact>
                  <excludes>
                    <!-- Netty would unpack these libraries into /tmp; the JDK's TLS and NIO are used instead. -->
                    <exclude>META-INF/native/**</exclude>
                    <!-- Protobuf 3.25 fails on a JVM that denies sun.misc.Unsafe. Without this class, which looks
                         Unsafe up, it uses its portable code. -->
                    <exclude>**/protobuf/UnsafeUtil$1.class</exclude>
                    <exclude>META-INF/native-image/**</exclude>
                    <exclude>META-INF/versions/**</exclude>
                    <exclude>META-INF/maven/**</exclude>
                    <exclude>META-INF/MANIFEST.MF</exclude>
                    <exclude>META-INF/DEPENDENCIES</exclude>
                    <exclude>module-info.class</exclude>
                    <exclude>org/jspecify/**</exclude>
                    <exclude>**/*.proto</exclude>
                  </excludes>
                </filter>
              </filters>
              <transformers>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer"/>
                <transformer implementation="org.apache.maven.plugins.shade.resource.AppendingTransformer"><resource>META-INF/NOTICE</resource></transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ManifestResourceTransformer">
                  <manifestEntries><Automatic-Module-Name>io.queztl.ratis</Automatic-Module-Name></manifestEntries>
                </transformer>
              </transformers>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
