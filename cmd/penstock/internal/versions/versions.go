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
var smallType = regexp.MustCompile(
	`(?i)^(nullable\()?((tiny|small|medium|big|u)?int(eger)?|long|bool(ean)?|real|float|double|uuid|date|(date)?time\w*)\d*\b[^\[]*$`)

type column struct {
	Name   string
	Alias  string // keeps the user's names apart from those of the query
	Exact  string // the alias in the form in which it is compared
	IsSent string // the condition under which a row has the column's value; empty: it always has
}

// history has the values for the template, as SQL.
type history struct {
	Dialect
	Table, Key                    string
	Number, Op, Time, Unavailable string
	All, Large, Compared          []column
}

// Query returns the query for a history with some columns. The key has the names that its columns have in the source,
// and from is the SQL that names the table.
func (d Dialect) Query(from string, key []string, columns []api.ReplicaColumn) (string, error) {
	if len(key) == 0 {
		return "", errors.New("it has no key, so its changes can't be linked to versions. Give it a primary key")
	}

	h, roles := history{Dialect: d, Table: from}, map[string]string{}
	var keyAliases []string
	for i, of := range columns {
		c := column{Name: d.quote(of.Name), Alias: fmt.Sprint("c", i+1)}
		if of.Role != "" {
			roles[of.Role] = c.Name
			continue
		}

		c.Exact = d.exact(c.Alias, of.Type)
		switch isKey := slices.Contains(key, of.Source); {
		case isKey && d == MySQL: // its collation may take two keys for one
			keyAliases = append(keyAliases, c.Exact)
		case isKey:
			keyAliases = append(keyAliases, c.Alias)
		case !smallType.MatchString(of.Type):
			c.IsSent = d.isSent(c.Alias, of)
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

func (d Dialect) isSent(alias string, c api.ReplicaColumn) string {
	var conditions []string
	for _, name := range append([]string{c.Name}, c.FormerNames...) {
		conditions = append(conditions, d.isAvailable(name))
	}
	return alias + " IS NOT NULL OR " + strings.Join(conditions, " AND ")
}
