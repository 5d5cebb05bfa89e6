// Package policy decides what happens to a record that failed, by the keys errors.* of Kafka Connect (KIP-298): whether
// its task fails, or skips it. The package owns this decision, its log line and its metrics. Package sink writes the
// records to the dead letter queue. A user can also have a sink skip single records (skip.go).
package policy
