<!-- The engines for Debezium's scripts. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>test</groupId><artifactId>scripting</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.groovy</groupId><artifactId>groovy-jsr223</artifactId><version>4.0.24</version></dependency>
    <dependency><groupId>org.graalvm.js</groupId><artifactId>js</artifactId><version>22.3.5</version></dependency>
    <dependency><groupId>org.graalvm.js</groupId><artifactId>js-scriptengine</artifactId><version>22.3.5</version></dependency>
  </dependencies>
</project>
