package doris

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// SQL ignores the case of column names, but Stream Load matches the members of JSON by theirs, and leaves a column null that no
// member has. So the sink reads the columns of each table, and spells the members like them.

// The codes of the sinks' own conditions.
const (
	codeColumnsUnknown = "columns-unknown"
	codeBytesAsText    = "bytes-as-text"
)

// columnsLifetime is for how long the columns of a table count as known.
const columnsLifetime = time.Minute

type column struct{ Name, Type string }

// knownColumns are those of a table. They are nil if the server has not told them.
type knownColumns struct {
	columns []column
	expires time.Time
}

// readColumns asks a frontend for the columns of a table.
func (l *loader) readColumns(ctx context.Context, name tableName) ([]column, error) {
	address := l.servers[l.server].JoinPath("api", url.PathEscape(name.database), url.PathEscape(name.table), "_schema")
	response, err := l.get(ctx, address)
	if err == nil && response.StatusCode >= http.StatusInternalServerError {
		err = connectapi.Retry(fmt.Errorf("%s responds with %d: %.300s", l.product, response.StatusCode, response.Body), 0)
	}
	if err != nil {
		l.server = (l.server + 1) % len(l.servers)
		return nil, err
	}

	var ofStarRocks struct{ Properties []column }
	var ofDoris struct{ Data struct{ Properties []column } }
	_, _ = json.Unmarshal(response.Body, &ofStarRocks), json.Unmarshal(response.Body, &ofDoris) // a refusal has no columns
	if columns := append(ofStarRocks.Properties, ofDoris.Data.Properties...); len(columns) > 0 {
		return columns, nil
	}
	return nil, errNoColumns
}

var errNoColumns = errors.New("the response has no columns")

// spellingsFor returns the column's name for each member of a buffer's rows that differs from it in case.
func (w *writer) spellingsFor(ctx context.Context, b *buffer) (map[string]string, error) {
	if w.loadHeaders["columns"] != "" || w.loadHeaders["jsonpaths"] != "" { // the user has matched them
		return nil, nil
	}
	columns, err := w.columnsOf(ctx, b.name)
	if err != nil {
		return nil, err
	}

	spellings := map[string]string{}
	for member, hasBytes := range b.members {
		i := slices.IndexFunc(columns, func(c column) bool { return strings.EqualFold(c.Name, member) })
		if i < 0 {
			continue
		}
		if columns[i].Name != member {
			spellings[member] = columns[i].Name
		}
		if hasBytes && strings.HasSuffix(columns[i].Type, "BINARY") {
			w.reportBytesAsText(b.name, columns[i])
		}
	}
	return spellings, nil
}

func (w *writer) columnsOf(ctx context.Context, name tableName) ([]column, error) {
	if known := w.columns[name]; time.Now().Before(known.expires) {
		return known.columns, nil
	}

	subject := connectapi.Subject{Table: name.String()}
	columns, err := w.loader.readColumns(ctx, name)
	switch {
	case errors.Is(err, errNoColumns): // a user who may only load still can
		w.task.Status.Set(connectapi.Condition{
			Code:     codeColumnsUnknown,
			Subject:  subject,
			Severity: connectapi.SeverityWarning,
			Message: fmt.Sprintf("the columns of table %s can't be read, so one that differs from its field in case stays null. "+
				"Grant the user %s the privilege to select from the table", name, w.user),
		})
	case err != nil:
		return nil, err
	default:
		w.task.Status.Clear(codeColumnsUnknown, subject)
	}

	if len(w.columns) >= maxCachedSchemas {
		clear(w.columns)
	}
	w.columns[name] = knownColumns{columns, time.Now().Add(columnsLifetime)}
	return columns, nil
}

func (w *writer) reportBytesAsText(name tableName, c column) {
	w.task.Status.Set(connectapi.Condition{
		Code:     codeBytesAsText,
		Subject:  connectapi.Subject{Table: name.String(), Column: c.Name},
		Severity: connectapi.SeverityWarning,
		Message: fmt.Sprintf("column %s of table %s has the type %s, but JSON has bytes only as base64, which %s does not decode. "+
			"Make the column a VARCHAR, or decode it in sink.properties.columns", c.Name, name, c.Type, w.product),
	})
}

// appendRespelled appends a row whose members have the names of their columns. A member stays as it is if the row already has
// one with that name.
func appendRespelled(dst, row []byte, spellings map[string]string, parser *jsonvalue.Parser) []byte {
	if len(spellings) == 0 {
		return append(dst, row...)
	}
	members, err := parser.Members(row)
	if err != nil || len(members) == 0 { // the server says what is wrong
		return append(dst, row...)
	}

	separator := byte('{')
	for i, m := range members {
		name, isRespelled := spellings[m.Name]
		if isRespelled && !slices.ContainsFunc(members, func(other jsonvalue.Member) bool { return other.Name == name }) {
			members[i].Name = name
		}
		quoted, _ := json.Marshal(members[i].Name) // a string always can be
		dst, separator = append(append(append(append(dst, separator), quoted...), ':'), m.Value...), ','
	}
	return append(dst, '}')
}

// noteMembers records the names that a row of a buffer has.
func (b *buffer) noteMembers(schema *connectapi.Schema, row []byte, parser *jsonvalue.Parser) {
	const maxMembers = 10_000
	switch {
	case len(b.members) >= maxMembers, schema != nil && schema == b.lastSchema:
	case table.HasColumns(schema):
		b.lastSchema = schema
		for _, f := range schema.Fields() {
			b.members[f.Name] = b.members[f.Name] || table.TypeOf(f.Schema).Kind == table.Bytes
		}
	default:
		members, _ := parser.Members(row) // the encoder has checked it
		for _, m := range members {
			if _, isKnown := b.members[m.Name]; !isKnown {
				b.members[strings.Clone(m.Name)] = false
			}
		}
	}
}
