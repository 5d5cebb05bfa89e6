// Package sinkhook lets connect-api/replica call the sink's engine. It can't import the engine, since that imports its types.
//
// Package sink registers itself here, as a driver of database/sql does. Package serve imports it, so each plugin has it.
package sinkhook

// Engine is nil unless the program has package sink. Its methods are those of the interface engine in package replica.
var Engine any
