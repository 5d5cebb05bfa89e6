// Package offsets keeps the offsets of delivery.guarantee=exactly_once in a table of the sink's database.
//
// A task claims its partitions, which fences the task before it. It asks [Store.Admit] about each record, calls [Store.Write] in
// the transaction with the rows, and [Store.Confirm] after the commit. The store also tells when the database has lost
// transactions, or a topic was created again (losses.go).
package offsets
