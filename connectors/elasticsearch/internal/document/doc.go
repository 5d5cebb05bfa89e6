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
package document
