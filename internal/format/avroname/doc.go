// Package avroname makes names fit for Avro, as Debezium's adjustment modes do.
package avroname
