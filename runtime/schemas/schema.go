package schemas

import (
	"context"
	"encoding/json"
	"strings"
)

// Type is the type of a schema. The values are those of Confluent's interface.
type Type string

// The types of schemas.
const (
	Avro     Type = "AVRO"
	JSON     Type = "JSON"
	Protobuf Type = "PROTOBUF"
)

// Schema is the text of a schema, with references to schemas that it uses.
type Schema struct {
	Type       Type
	Text       string
	References []Reference

	// Metadata and RuleSet tell clients what to do with data, such as to encrypt a field. They come from other
	// registries.
	Metadata json.RawMessage
	RuleSet  json.RawMessage
}

// Size estimates how many bytes the schema takes, in memory and as JSON.
func (s Schema) Size() int {
	const referenceOverhead = 50

	size := len(s.Text) + len(s.Metadata) + len(s.RuleSet)
	for _, r := range s.References {
		size += referenceOverhead + len(r.Name) + len(r.Subject)
	}
	return size
}

// HasDomainRules reports whether clients must change or check data by rules when they write and read it.
// Encoding rules count too, and so do rules that can't be read.
func (s Schema) HasDomainRules() bool {
	var rules struct {
		Domain   []json.RawMessage `json:"domainRules"`
		Encoding []json.RawMessage `json:"encodingRules"`
	}
	if len(s.RuleSet) == 0 {
		return false
	}
	err := json.Unmarshal(s.RuleSet, &rules)
	return err != nil || len(rules.Domain)+len(rules.Encoding) > 0
}

// Reference says where the registry has a schema that another one uses.
type Reference struct {
	// Name is what the text calls the schema: a type in Avro, a URL in JSON Schema, an import in Protobuf.
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Dependency is a schema that another one uses, directly or through further schemas.
type Dependency struct {
	Name string // see Reference
	Text string
}

// Version is a version of a subject.
type Version struct {
	Schema
	Subject string
	Version int
	ID      int
	GUID    string // a hash of the schema, unless another registry has assigned the GUID
	Deleted bool   // it is hidden, and only found by those who ask for deleted versions
}

// Parsed is a schema that was parsed. Its methods are safe for concurrent use.
type Parsed interface {
	// Canonical returns the text without differences that have no meaning, such as white space. The registry stores
	// this text, and two schemas with the same text are the same.
	Canonical() string

	// Normalized returns Canonical with the parts in a fixed order where their order has no meaning.
	Normalized() string

	// Format returns the text in a form that clients can ask for, such as "serialized" for Protobuf. For forms that the
	// type of schema does not have, it returns Canonical.
	Format(name string) (string, error)

	// Validate returns an error if the schema must not be registered as a new version. Existing versions with such a
	// schema stay usable.
	Validate() error

	// CheckReads returns why some data that was written with the other schema could not be read with this one, or nil
	// if all data can. The other schema has the same type.
	CheckReads(writer Parsed) []Problem
}

// Problem is a reason why one schema can't read what was written with another one.
type Problem struct {
	Kind string // such as TYPE_MISMATCH
	Path string // where it is in the schema
	Text string // calls the schemas "{reader}" and "{writer}"

	Field string // the names of the fields that lead to it, joined by dots; may be empty
}

// Describe returns the problem in the form of Confluent's registry. reader and writer are "new" and "old", or the other
// way round.
func (p Problem) Describe(reader, writer string) string {
	text := strings.NewReplacer("{reader}", reader, "{writer}", writer).Replace(p.Text)
	if p.Field != "" {
		text += " (in the field " + p.Field + ")"
	}
	return "{errorType:'" + p.Kind + "', description:'" + text + "'}"
}

// Registry is a schema registry, as converters use it. It is safe for concurrent use.
type Registry interface {
	// Register returns the subject's version that has the schema. If there is none, it is created, which fails with the
	// code Incompatible if earlier versions do not allow it.
	Register(ctx context.Context, subject string, schema Schema, options RegisterOptions) (Version, error)

	// Lookup returns the subject's version that has the schema.
	Lookup(ctx context.Context, subject string, schema Schema, normalize bool) (Version, error)

	// ByID returns the schema with an id. The subject decides in which context the id is looked up; it may be empty.
	ByID(ctx context.Context, id int, subject string) (Schema, error)

	// ByGUID returns the schema with a GUID.
	ByGUID(ctx context.Context, guid string) (Schema, error)

	// ByVersion returns a version of a subject.
	ByVersion(ctx context.Context, subject string, version int) (Version, error)
}

// RegisterOptions change how a schema is registered.
type RegisterOptions struct {
	Normalize bool // store the normalized text; see [Parsed.Normalized]

	// AcceptIncompatible registers a schema that is not compatible with earlier versions, unless somebody has set a
	// compatibility level for the subject itself.
	AcceptIncompatible bool
}

// Latest stands for the latest version of a subject.
const Latest = -1
