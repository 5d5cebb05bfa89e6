package plugins

import "testing"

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
