// Package mongodb has the tests that run the connectors for MongoDB against a server. Those are in the packages source and sink.
package mongodb
