// Package nulls reports the columns in which a transform or a converter has replaced a null by the column's default.
//
// They do that unless replace.null.with.default is false, as in Kafka Connect. In the rows of a table it gives wrong values
// that look right.
package nulls
