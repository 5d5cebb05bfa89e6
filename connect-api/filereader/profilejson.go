package filereader

import (
	"encoding/json"
	"errors"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// encodedProfile is the JSON of a [Profile]. Each column is an array with the members that [columnProfile.members] lists.
type encodedProfile struct {
	Names     [][]byte               `json:"names,omitempty"` // they need not be UTF-8
	Columns   [][]json.RawMessage    `json:"columns,omitempty"`
	Separator byte                   `json:"separator,omitempty"`
	Schema    tablestream.Schema     `json:"schema,omitzero"`
	Empty     []string               `json:"empty,omitempty"` // the fields that have emptySchema
	Numbers   map[string]jsonNumbers `json:"numbers,omitempty"`
	Pieces    []Piece                `json:"pieces,omitempty"`
	Notes     []Note                 `json:"notes,omitempty"`
	Guess     *guess                 `json:"guess,omitempty"`
}

func (c *columnProfile) members() []any {
	members := []any{&c.hasValues, &c.hasNullWords, &c.isNoBoolean, &c.example, &c.exampleLine, &c.sampled, &c.sampledTyped, &c.firstTextLine}
	for _, n := range []*numberProfile{&c.point, &c.comma} {
		members = append(members, &n.isRefuted, &n.isCode, &n.isGrouped, &n.hasExponent, &n.hasManyDigits, &n.wholeDigits, &n.scale)
		members = append(members, &n.isRoundedAsFloat, &n.hasPaddedFraction, &n.hasMixedFractions)
	}

	m := &c.moments
	members = append(members, &m.isRefuted, &m.isNotDayFirst, &m.isNotMonthFirst, &m.hasTime, &m.hasZone, &m.lacksZone)
	members = append(members, &m.hasShortYears, &m.hasNanos, &m.dependsOnOrder, &m.isNotISO)
	return append(members, &c.hasQuotedNullText, &c.notAvailable)
}

// MarshalJSON returns the profile for another process of the same release. The format is not meant to be stored.
func (p *Profile) MarshalJSON() ([]byte, error) {
	encoded := encodedProfile{Separator: p.separator, Schema: tablestream.Schema{Schema: p.schema}}
	encoded.Pieces, encoded.Notes, encoded.Numbers, encoded.Guess = p.pieces, p.notes, p.jsonNumbers, p.guess
	if p.schema != nil {
		for _, field := range p.schema.Fields() {
			if field.Schema == emptySchema {
				encoded.Empty = append(encoded.Empty, field.Name)
			}
		}
	}

	for _, name := range p.names {
		encoded.Names = append(encoded.Names, []byte(name))
	}

	for i := range p.columns {
		var column []json.RawMessage
		for _, member := range p.columns[i].members() {
			text, _ := json.Marshal(member) // texts and numbers always can be
			column = append(column, text)
		}
		encoded.Columns = append(encoded.Columns, column)
	}
	return json.Marshal(encoded)
}

// UnmarshalJSON is the reverse of MarshalJSON.
func (p *Profile) UnmarshalJSON(text []byte) error {
	var encoded encodedProfile
	if err := json.Unmarshal(text, &encoded); err != nil {
		return err
	}

	*p = Profile{separator: encoded.Separator, schema: encoded.Schema.Schema, pieces: encoded.Pieces, notes: encoded.Notes}
	p.jsonNumbers, p.guess = encoded.Numbers, encoded.Guess
	if p.schema != nil {
		p.schema = withFields(p.schema, func(field connectapi.Field) *connectapi.Schema {
			if slices.Contains(encoded.Empty, field.Name) {
				return emptySchema
			}
			return field.Schema
		})
	}

	for _, name := range encoded.Names {
		p.names = append(p.names, string(name))
	}

	for _, column := range encoded.Columns {
		var c columnProfile
		members := c.members()
		if len(column) != len(members) {
			return errors.New("the profile of a file is that of another release")
		}
		for i, member := range members {
			if err := json.Unmarshal(column[i], member); err != nil {
				return err
			}
		}
		p.columns = append(p.columns, c)
	}
	return nil
}
