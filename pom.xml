<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" child.project.url.inherit.append.path="false">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.queztl</groupId>
  <artifactId>queztl-parent</artifactId>
  <version>${revision}</version>
  <packaging>pom</packaging>
  <name>Queztl parent</name>
  <description>Queztl, a hypervisor that runs Linux VMs and containers without root, KVM or Docker.</description>
  <!-- './dev release' takes the addresses from its settings. -->
  <url>${queztl.url}</url>
  <scm child.scm.url.inherit.append.path="false" child.scm.connection.inherit.append.path="false">
    <url>${queztl.url}</url><connection>${queztl.scm}</connection><tag>v${revision}</tag>
  </scm>
  <developers>
    <developer><name>${queztl.maintainer}</name><email>${queztl.maintainer.email}</email></developer>
  </developers>
  <licenses>
    <license><name>Apache-2.0</name><url>https://www.apache.org/licenses/LICENSE-2.0</url></license>
  </licenses>

  <modules>
    <module>vm/linux</module>
    <module>vm/machine</module>
    <module>vm/emulator</module>
    <module>vm/hotspot</module>
    <module>vm/kvm</module>
    <module>vm/gpu</module>
    <module>vm/images</module>
    <module>vm/devices</module>
    <module>vm/vmm</module>
    <module>vm/dsm</module>

    <module>service/base</module>
    <module>service/api</module>
    <module>service/store</module>
    <module>service/guests</module>
    <module>service/runner</module>
    <module>service/node</module>
    <module>service/ratis</module>
    <module>service/cluster</module>

    <module>frontends/cli</module>
    <module>frontends/docker</module>
    <module>frontends/daemon</module>
    <module>frontends/library</module>
    <module>frontends/junit</module>
    <module>frontends/testcontainers</module>

    <module>testing/limits</module>
    <module>testing/testkit</module>
    <module>testing/e2e</module>
    <module>testing/bench</module>
    <module>testing/manual</module>
  </modules>

  <properties>
    <!-- Queztl's version. Nothing else states it. -->
    <revision>0.6.0</revision>
    <!-- What the product reports. mvnw sets it by scripts/version.sh, which knows the commit. -->
    <queztl.version>${revision}+unknown</queztl.version>
    <!-- The time of all files in the jars, which makes these reproducible. -->
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>
    <queztl.url></queztl.url>
    <queztl.scm></queztl.scm>
    <queztl.maintainer></queztl.maintainer>
    <queztl.maintainer.email></queztl.maintainer.email>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <errorprone.version>2.54.0</errorprone.version>
    <nullaway.version>0.14.4</nullaway.version>
    <!-- The newest that has the module for Unix sockets. -->
    <jetty.version>12.1.16</jetty.version>
    <queztl.strict>false</queztl.strict>
    <lint.more></lint.more>
    <!-- Most test JVMs end before the optimizing compiler pays off; it adds a third to their CPU time. -->
    <test.jit>-XX:TieredStopAtLevel=1</test.jit>
    <!-- Maven tests a module only after those below it, so the slow ones set more to keep both cores busy. -->
    <test.forks>1</test.forks>
    <!-- scripts/test.sh chooses the set of unit tests by this. -->
    <queztl.unit.groups></queztl.unit.groups>
    <test.jvmArgs>${test.jit} -Xmx2g --sun-misc-unsafe-memory-access=allow -XX:+UseSerialGC --enable-native-access=ALL-UNNAMED,io.queztl.linux</test.jvmArgs>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>6.1.3</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-linux</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-images</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-machine</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-emulator</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-kvm</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-gpu</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-dsm</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-devices</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-vmm</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-base</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-api</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-store</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-guests</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-node</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-runner</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-cli</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-docker</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-ratis</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-cluster</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-junit</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-daemon</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.queztl</groupId><artifactId>queztl-testkit</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>1.0.1</version></dependency>
      <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><version>4.7.7</version></dependency>
      <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-core</artifactId><version>3.3.1</version></dependency>
      <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-databind</artifactId><version>3.3.1</version></dependency>
      <dependency><groupId>org.apache.commons</groupId><artifactId>commons-compress</artifactId><version>1.28.0</version></dependency>
      <dependency><groupId>commons-io</groupId><artifactId>commons-io</artifactId><version>2.22.0</version></dependency>
      <dependency><groupId>io.airlift</groupId><artifactId>aircompressor-v3</artifactId><version>3.18</version></dependency>
      <dependency><groupId>org.tukaani</groupId><artifactId>xz</artifactId><version>1.13</version></dependency>
      <dependency><groupId>org.eclipse.jetty</groupId><artifactId>jetty-server</artifactId><version>${jetty.version}</version></dependency>
      <dependency><groupId>org.eclipse.jetty</groupId><artifactId>jetty-unixdomain-server</artifactId><version>${jetty.version}</version></dependency>
      <dependency><groupId>org.eclipse.jetty.websocket</groupId><artifactId>jetty-websocket-jetty-server</artifactId><version>${jetty.version}</version></dependency>
      <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-exposition-textformats</artifactId><version>1.10.0</version></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.20</version></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><version>2.0.20</version></dependency>
      <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>3.27.7</version></dependency>
      <dependency><groupId>org.awaitility</groupId><artifactId>awaitility</artifactId><version>4.4.1</version></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <pluginManagement>
      <plugins>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-clean-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-install-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-deploy-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-javadoc-plugin</artifactId><version>3.12.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version></plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version>
        <configuration><showWarnings>${queztl.strict}</showWarnings></configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-surefire-plugin</artifactId><version>3.7.0</version>
        <configuration>
          <argLine>${test.jvmArgs}</argLine>
          <forkCount>${test.forks}</forkCount>
          <groups>${queztl.unit.groups}</groups>
          <trimStackTrace>false</trimStackTrace>
          <systemPropertyVariables><queztl.test.results>${maven.multiModuleProjectDirectory}/target</queztl.test.results></systemPropertyVariables>
          <!-- By this, the time limit finds the detached processes of a JVM's tests. -->
          <environmentVariables><TEST_JVM_ID>${project.basedir} ${maven.build.timestamp} ${surefire.forkNumber}</TEST_JVM_ID></environmentVariables>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId><version>3.5.1</version>
      </plugin>
      <plugin>
        <!-- Installed POMs state their version, and need no parent. A build for the launcher ends before this phase. -->
        <groupId>org.codehaus.mojo</groupId><artifactId>flatten-maven-plugin</artifactId><version>1.10.2</version>
        <configuration><flattenMode>ossrh</flattenMode><outputDirectory>${project.build.directory}</outputDirectory></configuration>
        <executions><execution><phase>post-integration-test</phase><goals><goal>flatten</goal></goals></execution></executions>
      </plugin>
      <plugin>
        <groupId>com.diffplug.spotless</groupId><artifactId>spotless-maven-plugin</artifactId><version>3.12.0</version>
        <configuration>
          <java><googleJavaFormat><version>2.0.0</version><style>AOSP</style></googleJavaFormat><toggleOffOn/><removeUnusedImports/></java>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-enforcer-plugin</artifactId><version>3.8.0</version>
        <executions>
          <execution>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <requireJavaVersion><version>[25,)</version><message>Queztl builds with JDK 25 or newer: run ./dev, which finds one, or set JAVA_HOME.</message></requireJavaVersion>
                <requireMavenVersion><version>[3.10,)</version><message>Queztl builds with Maven 3.10 or newer: run ./dev, which finds one.</message></requireMavenVersion>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- For the scripts, which first delete outdated classes (scripts/StaleClasses.java): compile only what is missing. -->
      <id>stale</id>
      <activation><property><name>queztl.stale</name></property></activation>
      <properties>
        <maven.compiler.useIncrementalCompilation>false</maven.compiler.useIncrementalCompilation>
      </properties>
    </profile>
    <profile>
      <!-- './dev test NAME' marks the modules that have such a test. Those below them compile no tests. -->
      <id>unselected</id>
      <activation><property><name>queztl.selected</name></property><file><missing>${basedir}/target/selected</missing></file></activation>
      <properties><maven.test.skip>true</maven.test.skip></properties>
    </profile>
    <profile>
      <id>time-limits</id>
      <activation><file><exists>${basedir}/src/test/java</exists></file></activation>
      <dependencies>
        <dependency><groupId>io.queztl</groupId><artifactId>queztl-test-limits</artifactId><version>${project.version}</version><scope>test</scope></dependency>
      </dependencies>
    </profile>
    <profile>
      <!-- Lets scripts/build.sh find the class path of the next profile's checks. -->
      <id>checks</id>
      <dependencies>
        <dependency><groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>${errorprone.version}</version></dependency>
        <dependency><groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>${nullaway.version}</version></dependency>
      </dependencies>
    </profile>
    <profile>
      <!-- The checks of './dev check'. Other builds have none of them: they more than double the time, and a newer
           javac can break them. -->
      <id>strict</id>
      <activation><property><name>queztl.strict</name><value>true</value></property></activation>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId>
            <configuration>
              <compilerArgs>
                <arg>-Xlint:all,-missing-explicit-ctor,-requires-automatic,-requires-transitive-automatic,-exports,-classfile,-processing${lint.more}</arg>
                <arg>-Werror</arg>
                <arg>-XDcompilePolicy=simple</arg>
                <arg>--should-stop=ifError=FLOW</arg>
                <arg>-XDaddTypeAnnotationsToSymbol=true</arg>
                <arg>-Xplugin:ErrorProne -XepDisableAllWarnings -Xep:NullAway:ERROR -XepOpt:NullAway:OnlyNullMarked=true -XepOpt:NullAway:JSpecifyMode=true</arg>
              </compilerArgs>
              <annotationProcessorPaths>
                <path><groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>${errorprone.version}</version></path>
                <path><groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>${nullaway.version}</version></path>
              </annotationProcessorPaths>
            </configuration>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-enforcer-plugin</artifactId>
            <executions>
              <execution>
                <id>dependencies</id>
                <goals><goal>enforce</goal></goals>
                <configuration><rules><dependencyConvergence/><banDuplicatePomDependencyVersions/></rules></configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- What './dev release' adds for a Maven repository. -->
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-source-plugin</artifactId><version>3.5.0</version>
            <configuration><forceCreation>true</forceCreation></configuration>
            <executions><execution><goals><goal>jar-no-fork</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-javadoc-plugin</artifactId>
            <configuration>
              <doclint>none</doclint>
              <quiet>true</quiet>
              <notimestamp>true</notimestamp>
              <locale>en</locale>
              <use>false</use>
              <detectOfflineLinks>false</detectOfflineLinks>
              <bottom>Apache License 2.0</bottom>
              <additionalOptions>--no-fonts</additionalOptions>
              <additionalJOptions><option>-J-Duser.language=en</option><option>-J-XX:+UseSerialGC</option><option>-J-XX:TieredStopAtLevel=1</option></additionalJOptions>
            </configuration>
            <executions><execution><goals><goal>jar</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <groupId>org.cyclonedx</groupId><artifactId>cyclonedx-maven-plugin</artifactId><version>2.9.3</version>
            <configuration>
              <projectType>application</projectType>
              <outputFormat>json</outputFormat>
              <includeProvidedScope>false</includeProvidedScope>
              <excludeArtifactId>queztl-testkit,queztl-test-limits</excludeArtifactId>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- The optional artifact with the stock kernel, whose build downloads it. -->
      <id>stock</id>
      <modules><module>frontends/stock</module></modules>
    </profile>
  </profiles>
</project>
