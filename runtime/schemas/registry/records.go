package registry

import (
	"encoding/json"
	"fmt"

	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/schemas"
)

// The keys and values of the topic are JSON objects. Their members always come in the same order: the topic is
// compacted, and two keys are only equal if their bytes are.

// The types of records.
const (
	schemaRecord        = "SCHEMA"         // a version of a subject
	deleteSubjectRecord = "DELETE_SUBJECT" // all versions of a subject are deleted, but not permanently
	clearSubjectRecord  = "CLEAR_SUBJECT"  // the deleted versions of a subject are removed permanently
	levelRecord         = "CONFIG"
	modeRecord          = "MODE"
	noopRecord          = "NOOP" // Confluent's registry writes it to find the end of the topic
)

// recordKey is the key of a record. Global settings have no subject.
type recordKey struct {
	Type    string `json:"keytype"`
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version,omitempty"`
	Magic   int    `json:"magic"` // the version of the format
}

func (k recordKey) encode() []byte {
	if k.Type == schemaRecord {
		k.Magic = 1
	}
	return encodeJSON(k)
}

// schemaValue is the value of a version of a subject.
type schemaValue struct {
	Subject    string              `json:"subject"`
	Version    int                 `json:"version"`
	ID         int                 `json:"id"`
	GUID       string              `json:"guid,omitempty"`
	MD5        string              `json:"md5,omitempty"`
	Type       schemas.Type        `json:"schemaType,omitempty"` // missing for Avro
	References []schemas.Reference `json:"references,omitempty"`

	// These are not interpreted, but kept when a record of another registry is written again.
	Metadata json.RawMessage `json:"metadata,omitempty"`
	RuleSet  json.RawMessage `json:"ruleSet,omitempty"`

	Schema     string          `json:"schema"`
	SchemaTags json.RawMessage `json:"schemaTags,omitempty"`
	Deleted    bool            `json:"deleted"`
}

// newSchemaRecord returns the record of a version.
func newSchemaRecord(value schemaValue) table.Record {
	if value.Type == schemas.Avro {
		value.Type = ""
	}
	key := recordKey{Type: schemaRecord, Subject: value.Subject, Version: value.Version}
	return table.Record{Key: key.encode(), Value: encodeJSON(value)}
}

// lastIDSubject is the subject of the NOOP record that holds the highest id of a context.
const lastIDSubject = "__penstock_last_id"

type lastIDValue struct {
	LastID int32 `json:"lastId"`
}

// newLastIDRecord returns the record that is written with every permanent deletion. Compaction removes all traces of the
// deleted schema, so without it the id could be given again, and old data would be read with the wrong schema.
// Confluent's registry ignores the values of NOOP records.
func newLastIDRecord(context string, id int) table.Record {
	key := recordKey{Type: noopRecord, Subject: subjectName{context, lastIDSubject}.String()}
	return table.Record{Key: key.encode(), Value: encodeJSON(lastIDValue{int32(id)})}
}

// deleteSubjectValue deletes the versions of a subject whose numbers are Version or lower.
type deleteSubjectValue struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

type levelValue struct {
	Subject string `json:"subject,omitempty"`
	Level   Level  `json:"compatibilityLevel,omitempty"`
}

type modeValue struct {
	Subject string `json:"subject,omitempty"`
	Mode    Mode   `json:"mode"`
}

// encodeJSON encodes a key or a value. Unlike json.Marshal, it does not escape <, > and &, as Java does not.
func encodeJSON(v any) []byte {
	encoded, err := marshalPlain(v)
	if err != nil {
		panic(fmt.Sprintf("encoding a record of the schema registry: %v", err)) // only strings and numbers are in it
	}
	return encoded
}
