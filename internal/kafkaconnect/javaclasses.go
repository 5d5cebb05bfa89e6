package kafkaconnect

// JavaClass is a connector class of Kafka Connect, for which a bundled connector stands in.
type JavaClass struct {
	Class     string
	Connector string // the name of the bundled connector

	// TaskClass is stored with the configurations of tasks. A Java worker needs it if it takes over the tasks.
	TaskClass string
}

// JavaClasses holds the well-known classes. The first one for each bundled connector is the one whose task class is
// stored if the user wrote the connector's own name.
var JavaClasses = []JavaClass{
	{
		Class:     "io.debezium.connector.mysql.MySqlConnector",
		Connector: "mysql",
		TaskClass: "io.debezium.connector.mysql.MySqlConnectorTask",
	},
	{
		Class:     "io.debezium.connector.mariadb.MariaDbConnector",
		Connector: "mysql",
		TaskClass: "io.debezium.connector.mariadb.MariaDbConnectorTask",
	},
	{
		Class:     "io.debezium.connector.postgresql.PostgresConnector",
		Connector: "postgres",
		TaskClass: "io.debezium.connector.postgresql.PostgresConnectorTask",
	},
	{
		Class:     "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
		Connector: "elasticsearch",
		TaskClass: "io.confluent.connect.elasticsearch.ElasticsearchSinkTask",
	},
	{
		Class:     "io.aiven.connect.elasticsearch.ElasticsearchSinkConnector",
		Connector: "elasticsearch",
		TaskClass: "io.aiven.connect.elasticsearch.ElasticsearchSinkTask",
	},
	{
		Class:     "io.aiven.kafka.connect.opensearch.OpensearchSinkConnector",
		Connector: "elasticsearch",
		TaskClass: "io.aiven.kafka.connect.opensearch.OpensearchSinkTask",
	},
	{
		Class:     "com.clickhouse.kafka.connect.ClickHouseSinkConnector",
		Connector: "clickhouse",
		TaskClass: "com.clickhouse.kafka.connect.sink.ClickHouseSinkTask",
	},
	{
		Class:     "org.apache.doris.kafka.connector.DorisSinkConnector",
		Connector: "doris",
		TaskClass: "org.apache.doris.kafka.connector.DorisSinkTask",
	},
	{
		Class:     "com.starrocks.connector.kafka.StarRocksSinkConnector",
		Connector: "starrocks",
		TaskClass: "com.starrocks.connector.kafka.StarRocksSinkTask",
	},
	{
		Class:     "org.apache.kafka.connect.file.FileStreamSourceConnector",
		Connector: "file-source",
		TaskClass: "org.apache.kafka.connect.file.FileStreamSourceTask",
	},
	{
		Class:     "org.apache.kafka.connect.file.FileStreamSinkConnector",
		Connector: "file-sink",
		TaskClass: "org.apache.kafka.connect.file.FileStreamSinkTask",
	},
	{
		Class:     "io.confluent.connect.s3.S3SinkConnector",
		Connector: "lake",
		TaskClass: "io.confluent.connect.s3.S3SinkTask",
	},
	{
		Class:     "io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector",
		Connector: "lake",
		TaskClass: "io.aiven.kafka.connect.s3.S3SinkTask",
	},
	{
		Class:     "io.confluent.connect.jdbc.JdbcSinkConnector",
		Connector: "jdbc-sink",
		TaskClass: "io.confluent.connect.jdbc.sink.JdbcSinkTask",
	},
	{
		Class:     "io.confluent.connect.jdbc.JdbcSourceConnector",
		Connector: "jdbc-source",
		TaskClass: "io.confluent.connect.jdbc.source.JdbcSourceTask",
	},
	{
		Class:     "io.aiven.connect.jdbc.JdbcSinkConnector",
		Connector: "jdbc-sink",
		TaskClass: "io.aiven.connect.jdbc.sink.JdbcSinkTask",
	},
	{
		Class:     "io.aiven.connect.jdbc.JdbcSourceConnector",
		Connector: "jdbc-source",
		TaskClass: "io.aiven.connect.jdbc.source.JdbcSourceTask",
	},
	{
		Class:     "io.debezium.connector.jdbc.JdbcSinkConnector",
		Connector: "jdbc-sink",
		TaskClass: "io.debezium.connector.jdbc.JdbcSinkConnectorTask",
	},
	{
		Class:     "io.debezium.connector.mongodb.MongoDbConnector",
		Connector: "mongodb",
		TaskClass: "io.debezium.connector.mongodb.MongoDbConnectorTask",
	},
	{
		Class:     "com.mongodb.kafka.connect.MongoSinkConnector",
		Connector: "mongodb-sink",
		TaskClass: "com.mongodb.kafka.connect.sink.MongoSinkTask",
	},
	{
		Class:     "org.apache.hudi.connect.HoodieSinkConnector",
		Connector: "hudi",
		TaskClass: "org.apache.hudi.connect.HoodieSinkTask",
	},
	{
		Class:     "com.redis.kafka.connect.RedisSinkConnector",
		Connector: "redis-sink",
		TaskClass: "com.redis.kafka.connect.sink.RedisSinkTask",
	},
	{
		Class:     "com.redis.kafka.connect.RedisStreamSourceConnector",
		Connector: "redis-stream-source",
		TaskClass: "com.redis.kafka.connect.source.RedisStreamSourceTask",
	},
	{
		Class:     "org.apache.kafka.connect.mirror.MirrorSourceConnector",
		Connector: "replicator-source",
		TaskClass: "org.apache.kafka.connect.mirror.MirrorSourceTask",
	},
	{
		Class:     "org.apache.kafka.connect.mirror.MirrorCheckpointConnector",
		Connector: "replicator-checkpoint",
		TaskClass: "org.apache.kafka.connect.mirror.MirrorCheckpointTask",
	},
	{
		Class:     "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector",
		Connector: "replicator-heartbeat",
		TaskClass: "org.apache.kafka.connect.mirror.MirrorHeartbeatTask",
	},
	{
		Class:     "io.confluent.connect.rabbitmq.RabbitMQSourceConnector",
		Connector: "rabbitmq-source",
		TaskClass: "io.confluent.connect.rabbitmq.RabbitMQSourceTask",
	},
	{
		Class:     "io.confluent.connect.rabbitmq.sink.RabbitMQSinkConnector",
		Connector: "rabbitmq-sink",
		TaskClass: "io.confluent.connect.rabbitmq.sink.RabbitMQSinkTask",
	},
	{
		Class:     "io.confluent.connect.activemq.ActiveMQSourceConnector",
		Connector: "amqp-source",
		TaskClass: "io.confluent.connect.activemq.ActiveMQSourceTask",
	},
	{
		Class:     "io.confluent.connect.jms.ActiveMqSinkConnector",
		Connector: "amqp-sink",
		TaskClass: "io.confluent.connect.jms.ActiveMqSinkTask",
	},
	{
		Class:     "io.confluent.connect.mqtt.MqttSourceConnector",
		Connector: "mqtt-source",
		TaskClass: "io.confluent.connect.mqtt.MqttSourceTask",
	},
	{
		Class:     "io.confluent.connect.mqtt.MqttSinkConnector",
		Connector: "mqtt-sink",
		TaskClass: "io.confluent.connect.mqtt.MqttSinkTask",
	},
	{
		Class:     "io.aiven.kafka.connect.http.HttpSinkConnector",
		Connector: "http-sink",
		TaskClass: "io.aiven.kafka.connect.http.HttpSinkTask",
	},
	{
		Class:     "io.confluent.connect.http.HttpSinkConnector",
		Connector: "http-sink",
		TaskClass: "io.confluent.connect.http.HttpSinkTask",
	},
	{
		Class:     "io.confluent.kafka.connect.datagen.DatagenConnector",
		Connector: "datagen",
		TaskClass: "io.confluent.kafka.connect.datagen.DatagenTask",
	},
}

// JavaLoggers are the packages in which users of Kafka Connect look for the log of their connectors.
var JavaLoggers = []string{
	"io.debezium", "io.confluent.connect", "io.aiven", "org.apache.iceberg", "org.apache.kafka.connect",
}

// UnneededTransforms says, by the simple name of a class that comes with a Java connector, why a bundled one does without it.
var UnneededTransforms = map[string]string{
	"AddOpFieldForDebeziumRecord": "the StarRocks sink reads change events as they are. Remove it, and set " +
		"converter.mode=debezium_ingestion and enable.delete=true",
	"DebeziumTransform": "the Iceberg sink reads change events as they are. Remove it and iceberg.tables.cdc-field, " +
		"and set iceberg.tables.write-mode=upsert",
}
