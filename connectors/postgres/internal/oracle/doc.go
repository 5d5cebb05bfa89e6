// Package oracle contains the tests that run the real Debezium beside the connector. They run only with TEST_TIER=oracle,
// as in make oracle.
//
// TestAgainstDebezium lets both read generated scripts (script_test.go, columns_test.go) under several configurations
// (variants_test.go), and compares their records with debeziumtest. It accepts only the differences that rules_test.go
// describes. Each has an entry in the connector's DIFFERENCES.md. takeover_test.go starts each connector from the offsets
// of the other.
//
// Ten scripts share a database and a task, and each has a schema of its own. PENSTOCK_TEST_SEED chooses other scripts. To
// see the statements of ten scripts, run them alone with -v:
//
//	TEST_TIER=oracle go test -v -run TestAgainstDebezium/070 ./connectors/postgres/internal/oracle
package oracle
