package sqlite

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablesource"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// SQLite's catalog says which columns are generated, but has their expressions only in the text of CREATE TABLE.

// sqlToken matches a comment, a string, a name with or without quotes, a bracket or a comma.
var sqlToken = regexp.MustCompile(`(?s)--[^\n]*|/\*.*?\*/|'(?:[^']|'')*'|"(?:[^"]|"")*"|` + "`(?:[^`]|``)*`" +
	`|\[[^\]]*\]|[\w$\x{80}-\x{10FFFF}]+|[(),]`)

// addInputs sets the Inputs of each generated column of a table to the names that its expression uses.
func (s *session) addInputs(ctx context.Context, t *tablesource.Table) error {
	generated, err := s.texts(ctx, "SELECT name FROM pragma_table_xinfo(?) WHERE hidden IN (2, 3)", t.Name.Table)
	if err != nil || len(generated) == 0 {
		return err
	}
	statements, err := s.texts(ctx, "SELECT sql FROM sqlite_schema WHERE name = ?", t.Name.Table)
	if err != nil {
		return err
	}

	definitions := columnDefinitions(strings.Join(statements, ""))
	for i := range t.Columns {
		c := &t.Columns[i]
		switch {
		case !slices.Contains(generated, c.Name):
		case i < len(definitions) && len(definitions[i]) > 1 && definitions[i][0] == c.Name:
			c.Inputs = definitions[i][1:]
		default:
			c.Inputs = []string{tablestream.UnknownInputs}
		}
	}
	return nil
}

// columnDefinitions returns for each column of a CREATE TABLE its name, followed by the names within the brackets of its
// definition.
func columnDefinitions(statement string) (definitions [][]string) {
	depth, isAtStart := 0, true
	for _, token := range sqlToken.FindAllString(statement, -1) {
		switch {
		case token == "(":
			depth++
		case token == ")":
			depth--
		case token == ",":
			isAtStart = isAtStart || depth == 1
		case depth == 0, strings.HasPrefix(token, "--"), strings.HasPrefix(token, "/*"):
		case isAtStart:
			definitions, isAtStart = append(definitions, []string{unquoted(token)}), false
		case depth > 1 && token[0] != '\'':
			definitions[len(definitions)-1] = append(definitions[len(definitions)-1], unquoted(token))
		}
	}
	return definitions
}

func unquoted(name string) string {
	switch quote := name[:1]; quote {
	case "[":
		return name[1 : len(name)-1]
	case `"`, "'", "`":
		return strings.ReplaceAll(name[1:len(name)-1], quote+quote, quote)
	}
	return name
}
