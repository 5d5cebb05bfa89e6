package rules

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// HasShardOf reports whether a key that a user has given names the projection's table. It always does unless tables
// are merged.
func (p *Projection) HasShardOf(given map[string]string) bool {
	o := &p.outputs[0]
	return o.Name != shardColumn || o.constant == nil || bytes.Equal(o.constant, connectapi.AppendString(nil, given[shardColumn]))
}

// TakesKey reports whether a key that a user has given has exactly the columns of the key, by their names in the
// source or by those in the stream.
func (p *Projection) TakesKey(given map[string]string) bool {
	return len(given) == len(p.key) && p.namesIn(given) != nil
}

// namesIn returns the names that the columns of the key have in a user's key, or nil.
func (p *Projection) namesIn(given map[string]string) []string {
	var inSource []string
	for _, i := range p.key {
		inSource = append(inSource, p.outputs[i].NameInRules())
	}

	isMissing := func(name string) bool {
		_, isGiven := given[name]
		return !isGiven
	}
	for _, names := range [][]string{inSource, p.KeyNames()} {
		if !slices.ContainsFunc(names, isMissing) {
			return names
		}
	}
	return nil
}

// ReplicatedKey returns the key that targets have for a row, whose key a user has given as the source has it. Its
// errors have no values.
func (p *Projection) ReplicatedKey(given map[string]string) (tablescan.Tuple, error) {
	names := p.namesIn(given)
	if names == nil {
		return "", fmt.Errorf("it needs the columns %s", strings.Join(p.KeyNames(), ", "))
	}

	var texts [][]byte
	for i, name := range names {
		text, err := p.replicatedText(&p.outputs[p.key[i]], given[name])
		if err != nil {
			return "", err
		}
		texts = append(texts, text)
	}
	return tablescan.TupleOf(texts...), nil
}

func (p *Projection) replicatedText(o *output, given string) ([]byte, error) {
	from := o.from
	if !o.readsColumn() {
		from = table.TypeOf(o.Schema.Schema)
	}
	switch from.Kind {
	case table.String:
		given = withPadding(from, given)
	case table.UUID:
		given = strings.ToLower(given)
	case table.Bytes: // as psql and mysql print them
		given = strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(given), `\x`), "0x")
	}

	text := tablescan.AppendText([]byte{}, from, []byte(given))
	alone := &tablestream.Definition{Columns: []tablestream.Column{{Schema: tablestream.Schema{Schema: from.Schema}}}, Key: []int{0}}
	field, isValid := tablescan.EncodeKey(alone, tablescan.TupleOf(text))
	if !isValid {
		return nil, fmt.Errorf("its value for %s is not of the type %s", o.Name, from)
	}
	if !o.readsColumn() || !o.isText {
		return text, nil
	}

	field, err := p.appendText(nil, o, field)
	in := connectapi.NewReader(field)
	return in.Bytes(), err
}

// withPadding returns a text as a column stores it. PostgreSQL fills a CHAR(n) with spaces, which users don't type.
func withPadding(t *table.Type, text string) string {
	const maxLength = 10 << 20 // a column without a limit reports more
	length := lengthOf(t.Schema)
	if t.SourceType() != "BPCHAR" || length > maxLength {
		return text
	}
	return text + strings.Repeat(" ", max(length-utf8.RuneCountInString(text), 0))
}
