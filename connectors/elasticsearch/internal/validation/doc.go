// Package validation checks a configuration before a task starts.
//
// Beyond what config.Check refuses, it asks one server whether it would take documents, and warns of settings that have no
// effect or that lose records. It writes nothing, and sends no request twice.
package validation
