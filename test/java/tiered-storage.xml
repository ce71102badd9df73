<?xml version="1.0" encoding="UTF-8"?>
<!-- Not built: names Aiven's tiered storage plugin, which Kafka loads from a class path of its own. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>odradek</groupId>
  <artifactId>interop-tiered-storage</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <plugin.version>1.0.0</plugin.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>io.aiven</groupId>
      <artifactId>tiered-storage-for-apache-kafka-core</artifactId>
      <version>${plugin.version}</version>
    </dependency>
    <dependency>
      <groupId>io.aiven</groupId>
      <artifactId>tiered-storage-for-apache-kafka-storage-filesystem</artifactId>
      <version>${plugin.version}</version>
    </dependency>
  </dependencies>
</project>
