// Package oracle contains the tests that run the real Debezium beside the connector.
//
// TestAgainstDebezium lets both read generated scripts (script_test.go, columns_test.go), and compares their records
// with debeziumtest. It accepts only the differences that a rule in rules_test.go describes. Each rule has an entry in
// the connector's DIFFERENCES.md. takeover_test.go starts the connector from Debezium's offsets and history.
//
// make test-full runs 20 scripts. make oracle runs 300 and the take-over from every offset.
// PENSTOCK_TEST_SEED chooses other scripts. To see the statements of one script, run it alone with -v:
//
//	go test -v -run TestAgainstDebezium/mariadb/007 ./connectors/mysql/internal/oracle
package oracle
