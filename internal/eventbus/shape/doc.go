// Package shape makes new data from an event: a value at a JSON path, a constant, or a template with such values in it.
//
// Values are copied as they were written. In a JSON template they are escaped to fit their place, so no value can
// change the structure of the result.
package shape
