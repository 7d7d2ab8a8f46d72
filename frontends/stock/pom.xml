<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-stock</artifactId>
  <name>Queztl stock kernel</name>
  <description>Debian's kernel and BusyBox, so that Queztl's library and Testcontainers engine need neither apt nor a network.</description>
  <licenses>
    <license><name>GPL-2.0-only</name><comments>Linux and BusyBox; see queztl-stock/SOURCES.txt in the jar.</comments></license>
    <license><name>LGPL-2.1-or-later</name><comments>The GNU C Library in BusyBox.</comments></license>
    <license><name>Apache-2.0</name><comments>The class StockFiles.</comments></license>
  </licenses>
  <properties>
    <!-- Tests with Testcontainers may run on older JVMs than the engine. -->
    <maven.compiler.release>17</maven.compiler.release>
    <!-- For Javadoc: the only class is not public. -->
    <show>package</show>
  </properties>
  <build>
    <resources>
      <resource>
        <directory>../../licenses</directory><includes><include>*GPL*.txt</include></includes><targetPath>META-INF/licenses</targetPath>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version>
        <executions>
          <execution>
            <phase>prepare-package</phase>
            <goals><goal>exec</goal></goals>
            <configuration>
              <executable>${project.basedir}/../../queztl</executable>
              <arguments>
                <argument>offline</argument><argument>export</argument><argument>${project.build.outputDirectory}/queztl-stock</argument><argument>kernel</argument>
              </arguments>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
        <configuration><archive><manifestEntries><Automatic-Module-Name>io.queztl.stock</Automatic-Module-Name></manifestEntries></archive></configuration>
      </plugin>
    </plugins>
  </build>
  <profiles>
    <profile>
      <!-- The translations have a jar of their own, because two training runs do not give the same bytes. -->
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>translations</id>
                <phase>prepare-package</phase>
                <goals><goal>exec</goal></goals>
                <configuration>
                  <executable>${project.basedir}/../../scripts/train-stock.sh</executable>
                  <arguments>
                    <argument>${project.build.outputDirectory}/queztl-stock</argument><argument>${project.build.directory}/translations</argument>
                  </arguments>
                  <environmentVariables><JAVA_HOME>${java.home}</JAVA_HOME></environmentVariables>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
            <executions>
              <execution>
                <id>translations</id>
                <goals><goal>jar</goal></goals>
                <configuration>
                  <classifier>translations</classifier>
                  <classesDirectory>${project.build.directory}/translations</classesDirectory>
                  <skipIfEmpty>true</skipIfEmpty>
                  <archive><manifestEntries><Automatic-Module-Name>io.queztl.stock.translations</Automatic-Module-Name></manifestEntries></archive>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
