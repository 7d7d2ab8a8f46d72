<?xml version="1.0" encoding="UTF-8"?>
<!-- What 'run' fetches: the libraries of Starts.java, and Tomcat. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>ready</artifactId>
  <version>1</version>
  <dependencies>
    <dependency><groupId>org.testcontainers</groupId><artifactId>testcontainers-postgresql</artifactId><version>2.0.5</version></dependency>
    <dependency><groupId>org.postgresql</groupId><artifactId>postgresql</artifactId><version>42.7.15</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
    <dependency><groupId>org.apache.tomcat</groupId><artifactId>tomcat</artifactId><version>10.1.34</version><type>tar.gz</type></dependency>
  </dependencies>
</project>
