package dbobjects

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Definition is a part of a schema as its server prints it: an entry of pg_dump, or the result of SHOW CREATE TABLE.
// Unlike an [Object], it owes nothing to Penstock's own model of a schema, so it also shows what that model lacks.
type Definition struct {
	Kind    string           `json:"kind"`    // in lower case, such as table, fk constraint or comment
	Name    string           `json:"name"`    // as pg_dump has it
	Subject string           `json:"subject"` // the key of the object that it defines or completes
	Table   tablestream.Name `json:"table,omitzero"`
	Needs   []string         `json:"needs,omitempty"` // the keys of other objects

	SQL        string `json:"sql,omitempty"` // empty if the target's is meant to differ
	IsOfSchema bool   `json:"of_schema,omitempty"`
}

// Key identifies the definition in its database.
func (d Definition) Key() string { return d.Subject + "\x00" + d.Kind + "\x00" + d.Name }

// IsShared reports whether the full schema creates the subject if some table needs it.
func (d Definition) IsShared() bool {
	return !d.IsOfSchema && (d.Kind == Type || d.Kind == "domain" || d.Kind == Sequence)
}

// definitionsFor returns the definitions as a target gets them. Those of the objects that rules change lose their SQL.
func (g *graph) definitionsFor(definitions []Definition, copies Copies) []Definition {
	definitions = slices.Clone(definitions)
	for i, d := range definitions {
		subject := g.byKey[d.Subject]
		if subject == nil || subject.LeftOut != "" || len(copies[d.Table.String()].Hidden) > 0 {
			definitions[i].SQL = ""
		}
	}
	return definitions
}
