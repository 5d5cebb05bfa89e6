// Package expression evaluates expressions about records, in the Common Expression Language (CEL).
//
// Structs stay encoded, and only the fields that an expression names are read (values.go).
//
// A small part of Groovy and JavaScript is translated into CEL (script.go). Where these languages would convert between
// types, the translation fails for that record. So it never has another result than the script.
package expression
