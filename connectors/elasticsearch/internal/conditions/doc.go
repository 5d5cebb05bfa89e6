// Package conditions lists the conditions that the sink reports, with their severities and remedies.
package conditions
