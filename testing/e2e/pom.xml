<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.queztl</groupId><artifactId>queztl-parent</artifactId><version>${revision}</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>queztl-e2e</artifactId>
  <name>Queztl e2e</name>
  <dependencies>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-cli</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-junit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-daemon</artifactId><scope>test</scope></dependency>
    <dependency>
      <!-- Holds the API's answers to its contract. -->
      <groupId>com.networknt</groupId><artifactId>json-schema-validator</artifactId><version>3.0.9</version><scope>test</scope>
      <exclusions><exclusion><groupId>tools.jackson.dataformat</groupId><artifactId>jackson-dataformat-yaml</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-hotspot</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-databind</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-testkit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.queztl</groupId><artifactId>queztl-testcontainers</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>org.testcontainers</groupId><artifactId>testcontainers</artifactId><version>2.0.5</version><scope>test</scope></dependency>
    <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-launcher</artifactId><scope>test</scope></dependency>
  </dependencies>
  <properties>
    <!-- As for a daemon: C2 takes only very hot code, such as that of a VM in the test's JVM. -->
    <test.jit>-XX:Tier4InvocationThreshold=100000 -XX:Tier4MinInvocationThreshold=12000 -XX:Tier4CompileThreshold=300000 -XX:Tier4BackEdgeThreshold=800000</test.jit>
    <!-- scripts/test.sh chooses the set of tests by these. -->
    <queztl.e2e.groups></queztl.e2e.groups>
    <queztl.leases.groups></queztl.leases.groups>
    <queztl.leases.skip>true</queztl.leases.skip>
    <queztl.debian13.groups></queztl.debian13.groups>
    <queztl.debian13.skip>true</queztl.debian13.skip>
    <!-- Tests wait for about a third of their time, so three JVMs keep two cores busy. -->
    <test.forks>3</test.forks>
    <!-- As the launcher has them: the translator orders compilations. Other modules' tests do without. -->
    <hotspot>${project.basedir}/../../vm/hotspot</hotspot>
    <hotspot.jvmArgs>-Xbootclasspath/a:${hotspot}/target/classes -XX:+UnlockDiagnosticVMOptions -XX:+WhiteBoxAPI -XX:-DisplayVMOutput -XX:-DontCompileHugeMethods -XX:MaxInlineSize=80 -XX:-ClipInlining -XX:CompilerDirectivesFile=${hotspot}/src/main/directives/regions.json</hotspot.jvmArgs>
  </properties>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <argLine>${test.jvmArgs} ${hotspot.jvmArgs}</argLine>
          <groups>${queztl.e2e.groups}</groups>
          <runOrder>alphabetical</runOrder>
          <!-- OwnCache fills it. -->
          <environmentVariables><XDG_CACHE_HOME>${maven.multiModuleProjectDirectory}/target/test-cache/${surefire.forkNumber}</XDG_CACHE_HOME></environmentVariables>
        </configuration>
        <executions>
          <execution>
            <!-- A lease runs out if other tests take its node's CPU time, so these run alone. -->
            <id>leases</id><phase>test</phase><goals><goal>test</goal></goals>
            <configuration>
              <skip>${queztl.leases.skip}</skip>
              <groups>${queztl.leases.groups}</groups>
              <forkCount>1</forkCount>
              <reportsDirectory>${project.build.directory}/surefire-reports-leases</reportsDirectory>
            </configuration>
          </execution>
          <execution>
            <!-- Once more with Debian 13's kernel in the guests: './dev help' says which tests. -->
            <id>debian-13</id><phase>test</phase><goals><goal>test</goal></goals>
            <configuration>
              <skip>${queztl.debian13.skip}</skip>
              <groups>${queztl.debian13.groups}</groups>
              <environmentVariables><QUEZTL_APT_SOURCES>${project.basedir}/src/test/debian-13.sources</QUEZTL_APT_SOURCES></environmentVariables>
              <reportsDirectory>${project.build.directory}/surefire-reports-debian-13</reportsDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
