// Package shapetest gives the tests of connectors the record shape that a worker would send for a configuration.
package shapetest
