<!-- The engines for Debezium's scripts. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>test</groupId><artifactId>scripting</artifactId><version>1</version><packaging>pom</packaging>
  <properties><graal>25.6.5.1</graal></properties>
  <dependencies>
    <dependency><groupId>org.apache.groovy</groupId><artifactId>groovy-jsr223</artifactId><version>6.0.2</version></dependency>
    <dependency>
      <groupId>org.graalvm.polyglot</groupId><artifactId>js</artifactId><version>${graal}</version><type>pom</type>
    </dependency>
    <dependency><groupId>org.graalvm.js</groupId><artifactId>js-scriptengine</artifactId><version>${graal}</version></dependency>
  </dependencies>
</project>
