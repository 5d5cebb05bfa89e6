// Package document turns the values of records into the JSON of documents, and their keys into ids. It sends no requests.
//
// An [Encoder] is made for one schema and one index, since the mapping has a say in how a value is written: a date takes the
// format of its field, and JSON text becomes an object where the field is one. It also renames the fields whose names
// Elasticsearch refuses. [Keys] makes ids, which depend on no mapping. [LeftOut] deals with values that the source has left
// out.
//
// # Invariants
//
//	I1  A document is one line of valid JSON.
//	I2  The id of a key never changes between releases, whatever happens to the same value in a document.
//
// # Dates, numbers and names
//
//   - Kafka's Timestamp is written in milliseconds, and one of four digits as 1000.0, so that it is not read as a year.
//     Years before 0 and after 9999 are in milliseconds too.
//   - Times from a source with time.precision.mode=isostring or structured are mapped as text or object, but a
//     ZonedTimestamp as date. They are written as the source sends them, unless the field is a date.
//   - A date field with its own format gets the usual form if the format takes it. Otherwise it gets epoch_millis or
//     epoch_second, or else its most exact pattern, in UTC.
//   - In a JSON column that becomes an object, an integer beyond the range of long is written with ".0".
//   - Without a schema, only top-level members are renamed.
package document
