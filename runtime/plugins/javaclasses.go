package plugins

import "strings"

// javaClass is a connector class of the Java world, for which there is a plugin here.
type javaClass struct {
	class     string
	connector string // name of our connector

	// taskClass is stored with the configurations of tasks. A Java worker needs it if it takes over the tasks.
	taskClass string
}

// javaClasses holds the well-known classes. The first one for each of our connectors is the one whose task class is
// stored if the user wrote our name.
var javaClasses = []javaClass{
	{
		class:     "io.debezium.connector.mysql.MySqlConnector",
		connector: "mysql",
		taskClass: "io.debezium.connector.mysql.MySqlConnectorTask",
	},
	{
		class:     "io.debezium.connector.mariadb.MariaDbConnector",
		connector: "mysql",
		taskClass: "io.debezium.connector.mariadb.MariaDbConnectorTask",
	},
	{
		class:     "io.debezium.connector.postgresql.PostgresConnector",
		connector: "postgres",
		taskClass: "io.debezium.connector.postgresql.PostgresConnectorTask",
	},
	{
		class:     "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
		connector: "elasticsearch",
		taskClass: "io.confluent.connect.elasticsearch.ElasticsearchSinkTask",
	},
	{
		class:     "io.aiven.connect.elasticsearch.ElasticsearchSinkConnector",
		connector: "elasticsearch",
		taskClass: "io.aiven.connect.elasticsearch.ElasticsearchSinkTask",
	},
	{
		class:     "io.aiven.kafka.connect.opensearch.OpensearchSinkConnector",
		connector: "elasticsearch",
		taskClass: "io.aiven.kafka.connect.opensearch.OpensearchSinkTask",
	},
	{
		class:     "org.apache.kafka.connect.file.FileStreamSourceConnector",
		connector: "file-source",
		taskClass: "org.apache.kafka.connect.file.FileStreamSourceTask",
	},
	{
		class:     "org.apache.kafka.connect.file.FileStreamSinkConnector",
		connector: "file-sink",
		taskClass: "org.apache.kafka.connect.file.FileStreamSinkTask",
	},
	{
		class:     "io.confluent.connect.s3.S3SinkConnector",
		connector: "lake",
		taskClass: "io.confluent.connect.s3.S3SinkTask",
	},
	{
		class:     "io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector",
		connector: "lake",
		taskClass: "io.aiven.kafka.connect.s3.S3SinkTask",
	},
	{
		class:     "io.confluent.connect.jdbc.JdbcSinkConnector",
		connector: "jdbc-sink",
		taskClass: "io.confluent.connect.jdbc.sink.JdbcSinkTask",
	},
	{
		class:     "io.confluent.connect.jdbc.JdbcSourceConnector",
		connector: "jdbc-source",
		taskClass: "io.confluent.connect.jdbc.source.JdbcSourceTask",
	},
	{
		class:     "io.aiven.connect.jdbc.JdbcSinkConnector",
		connector: "jdbc-sink",
		taskClass: "io.aiven.connect.jdbc.sink.JdbcSinkTask",
	},
	{
		class:     "io.aiven.connect.jdbc.JdbcSourceConnector",
		connector: "jdbc-source",
		taskClass: "io.aiven.connect.jdbc.source.JdbcSourceTask",
	},
	{
		class:     "io.debezium.connector.jdbc.JdbcSinkConnector",
		connector: "jdbc-sink",
		taskClass: "io.debezium.connector.jdbc.JdbcSinkConnectorTask",
	},
	{
		class:     "io.confluent.kafka.connect.datagen.DatagenConnector",
		connector: "datagen",
		taskClass: "io.confluent.kafka.connect.datagen.DatagenTask",
	},
}

// findJavaClass returns the Java class that a user means. Like Kafka Connect it takes the class without its package,
// and without "Connector" at its end. It returns nil if no such class is known.
func findJavaClass(name string) *javaClass {
	for i := range javaClasses {
		if isClassName(name, javaClasses[i].class) {
			return &javaClasses[i]
		}
	}
	return nil
}

// isClassName reports whether a name as users write it stands for a class.
func isClassName(name, class string) bool {
	return name == class || isSimpleName(name, class) || isSimpleName(name, strings.TrimSuffix(class, "Connector"))
}

// isSimpleName reports whether a name is that of a class without its package.
func isSimpleName(name, class string) bool {
	pkg, hasName := strings.CutSuffix(class, name)
	return hasName && (pkg == "" || strings.HasSuffix(pkg, ".")) && !strings.Contains(name, ".")
}

// ownName returns the name of our connector for a Java class, and other names unchanged.
func ownName(class string) string {
	if java := findJavaClass(class); java != nil {
		return java.connector
	}
	return class
}

// TaskClass returns what is stored as task.class with the configuration of a task.
func TaskClass(connectorClass string) string {
	if java := findJavaClass(connectorClass); java != nil {
		return java.taskClass
	}
	for _, java := range javaClasses {
		if java.connector == connectorClass {
			return java.taskClass
		}
	}
	return connectorClass
}
