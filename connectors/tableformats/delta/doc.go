// Package delta is the sink connector delta. It reads and writes the transaction log of Delta Lake, as the Delta protocol describes
// it, and leaves all else to packages logsink and logtables.
//
// New tables need reader version 1 and writer version 2. They get the table features timestampNtz and deletionVectors only when
// they use them. A table with a feature whose rules the sink does not follow is refused.
package delta
