// Package mapping reads and builds the mappings of indices. It sends no requests.
//
// A [Field] is what a schema asks of an index, and [Chosen] is what a user asks with field.types. Elasticsearch never changes
// the type of a field, and it converts values without telling: a field of the type integer takes 2.75 and indexes 2, one of
// the type date takes 20260131 as a time in 1970, and one of the type text sorts 10 before 9. So the sink calls
// [FindMismatches] before it writes the first record of a schema.
//
// # Whose type counts
//
// The sink marks its own fields with "meta": {"penstock": "from schema"}, which needs Elasticsearch 7.6. Fields that
// someone else has mapped may coerce values: date takes strings and integers, and text or keyword any single value. A
// reload never changes their type by itself.
//
// A field with the type of its entry in field.types is not checked, so float accepts a loss of precision. But an integer
// type takes no float and no Decimal with a fraction. If the index has another type, the task warns until a reload. If
// topics share an index, an entry must name the index.
//
// With schemaless records or schema.ignore=true, only the listed fields are mapped, and Elasticsearch guesses the others.
// No record fails for its type, but the status warns of fractions in an integer field.
package mapping
