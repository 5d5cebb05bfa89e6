// Package relational contains what the MySQL and PostgreSQL sources share beyond the driver in connect-api/cdc. It uses
// only the driver's public API.
//
// Masks and exclusions go by names, which migrations change. So a source keeps the [Lineage] of each table, and
// [ColumnRules] applies the patterns to all names in it. The work tables of migration tools are not captured at all.
//
// [Status] words the conditions that both sources report. The package types encodes values as Debezium does.
package relational
