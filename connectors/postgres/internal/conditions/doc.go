// Package conditions names the conditions that only the PostgreSQL source reports. Users alert on them, so they never
// change. docs/connectors/postgres-source.md lists them.
package conditions
