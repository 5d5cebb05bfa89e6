// Package receipts notes each commit in a local file, and warns if a table later lacks records that it had.
package receipts
