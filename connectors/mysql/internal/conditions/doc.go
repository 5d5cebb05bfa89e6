// Package conditions names the conditions and the counters of problems that only the MySQL source reports. Users alert on
// them, so they never change. docs/connectors/mysql-source.md lists them.
package conditions
