// Package tables is the table.Target for ClickHouse. Its tables are often those of users, with columns of any type. So it sends
// JSON, which the server converts. It checks itself what the server would change in silence: integers that overflow, dates beyond
// the range of a column, and decimals that have more digits.
package tables
