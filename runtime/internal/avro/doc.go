// Package avro parses Avro schemas, writes them as text, and finds out whether data that was written with one schema can
// be read with another. It follows Avro's specification, and where that leaves something open, Avro's Java library:
// other schema registries use that, and compare the texts that it writes.
//
// # Which changes are compatible
//
// These are compatible in both directions:
//
//   - add a field with a default
//   - string to bytes and back
//   - change a namespace, a logical type, a default, documentation or the order of fields
//
// These are only forward compatible:
//
//   - add a field without a default, even a nullable one
//
// These depend on the schemas:
//
//   - remove a field (backward: yes; forward: only if it had a default)
//   - rename a field (backward: only with the old name in aliases; with a default the old values are lost; forward: only if
//     it had a default)
//   - rename a type (backward: only with the old name in aliases; forward: no)
//   - add a symbol to an enum (backward: yes; forward: only if the enum has a default)
//
// These are only backward compatible:
//
//   - int to long, float or double; long to float or double; float to double
//   - make a type nullable, or add another type to a union
//
// These are never compatible:
//
//   - change the size of a fixed
package avro
