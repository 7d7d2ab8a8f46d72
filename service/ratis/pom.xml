<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-ratis</artifactId>
  <name>Queztl ratis</name>
  <description>
    Apache Ratis in one jar. As published it does not load on the module path, because its jars share packages.
  </description>
  <properties>
    <ratis.version>3.3.0</ratis.version>
    <ratis.merge>process-test-sources</ratis.merge>
    <ratis.fresh>true</ratis.fresh>
  </properties>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-linux</artifactId></dependency>
    <!-- Optional, so that other modules see only the merged jar. -->
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-server</artifactId><version>${ratis.version}</version><optional>true</optional></dependency>
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-grpc</artifactId><version>${ratis.version}</version><optional>true</optional></dependency>
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-metrics-default</artifactId><version>${ratis.version}</version><optional>true</optional></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
  </dependencies>
  <build>
    <finalName>ratis</finalName>
    <plugins>
      <plugin>
        <!-- The merge starts from a jar with only the files of this module, not from the result of the last build. -->
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
        <configuration><forceCreation>${ratis.fresh}</forceCreation><archive><addMavenDescriptor>false</addMavenDescriptor></archive></configuration>
        <!-- Early, because "mvn test" needs the merged jar too. -->
        <executions><execution><id>default-jar</id><phase>process-classes</phase></execution></executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-shade-plugin</artifactId><version>3.6.2</version>
        <executions>
          <execution>
            <phase>${ratis.merge}</phase>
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
                    <!-- This module has its own. -->
                    <exclude>org/apache/ratis/util/AtomicFileOutputStream.class</exclude>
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
  <profiles>
    <profile>
      <!-- The scripts keep the merged jar until a POM or this module changes. The merge leaves this file when it has finished. -->
      <id>merged</id>
      <activation><property><name>queztl.stale</name></property><file><exists>${basedir}/target/original-ratis.jar</exists></file></activation>
      <properties><ratis.merge>none</ratis.merge><ratis.fresh>false</ratis.fresh></properties>
    </profile>
    <profile>
      <!-- A Maven repository requires a Javadoc jar, which is empty: this module has no API of its own. -->
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-javadoc-plugin</artifactId>
            <configuration><skip>true</skip></configuration>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
            <executions><execution><id>javadoc</id><goals><goal>jar</goal></goals><configuration><classifier>javadoc</classifier></configuration></execution></executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
