// Package mapping reads and builds the mappings of indices. It sends no requests.
//
// A [Field] is what a schema asks of an index, and [Chosen] is what a user asks with field.types. Elasticsearch never changes
// the type of a field, and it converts values without telling: a field of the type integer takes 2.75 and indexes 2, one of
// the type date takes 20260131 as a time in 1970, and one of the type text sorts 10 before 9. So the sink calls
// [FindMismatches] before it writes the first record of a schema.
package mapping
