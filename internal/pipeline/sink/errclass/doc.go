// Package errclass says what an error of a target means for a table.
//
// A target marks its errors in the ways that [replica.Target] lists, and [Of] alone reads those marks. The task, its
// transactions and the writers of ranges all decide by the class. The same error may mean something else further up: a
// rejected row makes a mirror ask for a load, but must not do so within a transaction. Such an error is reclassified, and
// keeps its cause.
package errclass
