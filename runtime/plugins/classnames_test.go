package plugins

import (
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/kafkaconnect"
)

func TestJavaClassesAreFoundByTheNamesThatKafkaConnectTakes(t *testing.T) {
	for name, want := range map[string]string{
		"io.debezium.connector.mysql.MySqlConnector": "mysql",
		"MySqlConnector":                    "mysql",
		"MySql":                             "mysql",
		"mysql.MySqlConnector":              "mysql.MySqlConnector",
		"io.debezium.connector.mysql.MySql": "io.debezium.connector.mysql.MySql",
		"SqlConnector":                      "SqlConnector",
		"":                                  "",
	} {
		if got := ownName(name); got != want {
			t.Errorf("%q stands for %q, want %q", name, got, want)
		}
	}
}

func TestANameStandsForTheFirstJavaClassThatAcceptsIt(t *testing.T) {
	for name, got := range javaClassesByName() {
		first := slices.IndexFunc(kafkaconnect.JavaClasses, func(java kafkaconnect.JavaClass) bool { return isClassName(name, java.Class) })
		if first < 0 || got != &kafkaconnect.JavaClasses[first] {
			t.Errorf("%q stands for %s, but the first class that accepts it has the index %d", name, got.Class, first)
		}
	}
}
