// Package schemas has what all schemas in a schema registry have in common, whatever their type: Avro, JSON Schema or
// Protobuf.
//
// Records refer to their schema by an id, and the registry knows the schema for each id. It keeps the versions of a
// schema under the name of a subject, mostly the name of a topic with "-key" or "-value" behind it, and refuses a new
// version that is not compatible with earlier ones.
//
//   - schemas/avro, schemas/jsonschema and schemas/protobuf parse and compare schemas of one type.
//   - schemas/registry is the registry that is part of every worker.
//   - schemas/trial parses the schemas of users in a child process first.
//   - schemas/client calls an external registry.
package schemas
