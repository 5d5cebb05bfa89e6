// Package jsonschema parses JSON Schemas and finds out whether a new schema is compatible with an old one. Drafts 4 to
// 2020-12 are known; without "$schema" a schema belongs to draft 7.
//
// Confluent's registry decides about compatibility by comparing the parts of schemas, and not by what they mean as a
// whole. This package follows its rules, so that both accept and refuse the same changes.
//
// # Which changes are compatible
//
// An object is closed if it has "additionalProperties": false. Otherwise it is open: old data may have any property, so a
// new one could have the wrong type there.
//
// These are only forward compatible:
//
//   - add an optional property to an open object
//   - close an open object
//
// These are only backward compatible:
//
//   - add an optional property to a closed object
//   - allow more: integer to number, another type, a higher maximum, another value of an enum, another schema in oneOf or
//     anyOf
//
// These depend on the schemas:
//
//   - add a required property to a closed object (backward: only with a default; forward: no)
//   - require a property that was optional (backward: only with a default; forward: yes)
//
// These are never compatible:
//
//   - change a pattern
//
// These are compatible in both directions:
//
//   - change a title, a description, a default or a format
//
// So to add optional properties, close the objects and use BACKWARD, or leave them open and use FORWARD.
package jsonschema
