// Package busrules has the patterns and the transformers of event buses as a predicate and a transform of connectors.
//
// Both see a record as a bus does: as the CloudEvent that its headers describe, or else as an event whose data is the
// record's value.
package busrules
