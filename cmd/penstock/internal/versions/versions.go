// Package versions writes the query that turns a history into a slowly changing dimension of type 2.
package versions

import (
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/penstockio/penstock/rest/api"
)

//go:embed query.sql
var queryText string

// smallType matches the types whose values are never stored as TOAST values. Each other column costs the query a sort.
var smallType = regexp.MustCompile(`(?i)^((small|big)?int(eger)?|long|bool(ean)?|real|float|double|uuid|date|time\w*)\b[^\[]*$`)

type column struct {
	Name   string
	Alias  string // keeps the user's names apart from those of the query
	IsSent string // the condition under which a null is the column's value; empty: it always is
}

// history has the values for the template, as SQL.
type history struct {
	Table, Key                    string
	Number, Op, Time, Unavailable string
	All, Large, Compared          []column
}

// Query returns the query for a history with some columns. The key has the names that its columns have in the source,
// and from is the SQL that names the table.
func Query(from string, key []string, columns []api.ReplicaColumn) (string, error) {
	if len(key) == 0 {
		return "", errors.New("it has no key, so its changes can't be linked to versions. Give it a primary key")
	}

	h, roles := history{Table: from}, map[string]string{}
	var keyAliases []string
	for i, of := range columns {
		c := column{Name: Quote(of.Name), Alias: fmt.Sprint("c", i+1)}
		if of.Role != "" {
			roles[of.Role] = c.Name
			continue
		}

		if slices.Contains(key, of.Source) {
			keyAliases = append(keyAliases, c.Alias)
		} else if !smallType.MatchString(of.Type) {
			c.IsSent = isSent(of)
			h.Large = append(h.Large, c)
		}
		if h.All = append(h.All, c); of.Source != "" && !slices.Contains(key, of.Source) {
			h.Compared = append(h.Compared, c)
		}
	}

	h.Key = strings.Join(keyAliases, ", ")
	h.Number, h.Op, h.Time, h.Unavailable = roles["row_number"], roles["op"], roles["ts"], roles["unavailable"]
	var text strings.Builder
	err := template.Must(template.New("").Parse(queryText)).Execute(&text, h)
	return text.String(), err
}

// IsHistory reports whether a table with some columns is a history.
func IsHistory(columns []api.ReplicaColumn) bool {
	return slices.ContainsFunc(columns, func(c api.ReplicaColumn) bool { return c.Role == "op" })
}

func isSent(c api.ReplicaColumn) string {
	var conditions []string
	for _, name := range append([]string{c.Name}, c.FormerNames...) {
		conditions = append(conditions, "strpos(unavailable, ',"+strings.ReplaceAll(name, "'", "''")+",') = 0")
	}
	return strings.Join(conditions, " AND ")
}

// Quote returns the parts of a name as an identifier of SQL.
func Quote(parts ...string) string {
	var quoted []string
	for _, part := range parts {
		quoted = append(quoted, `"`+strings.ReplaceAll(part, `"`, `""`)+`"`)
	}
	return strings.Join(quoted, ".")
}
