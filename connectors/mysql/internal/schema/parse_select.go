package schema

import (
	"maps"
	"slices"
	"strings"
)

// AddInvisibleColumns returns a query in which the invisible columns of a table follow each * that stands for its
// columns. The server leaves them out of *, but the log has them.
func (d Dialect) AddInvisibleColumns(query string, t *Table) string {
	var tokens []token
	l := lexer{dialect: d, sql: query}
	for next := l.next(); next.kind != endToken; next = l.next() {
		tokens = append(tokens, next)
	}

	additions := map[int]string{} // by their offsets
	for i, first := range tokens {
		if !first.is("SELECT") {
			continue
		}

		list, from := splitSelect(tokens[i+1:])
		alias := d.findAlias(from, t.ID)
		if star := findStar(list, alias); alias != "" && star >= 0 {
			additions[list[star].end] = t.listInvisible(alias, list)
		}
	}

	for _, offset := range slices.Backward(slices.Sorted(maps.Keys(additions))) {
		query = query[:offset] + additions[offset] + query[offset:]
	}

	return query
}

// splitSelect returns the tokens of a SELECT before and after FROM, with only the ( of each part in parentheses.
func splitSelect(tokens []token) (list, from []token) {
	part, depth := &list, 0
	for _, t := range tokens {
		switch {
		case t.is("("):
			if depth++; depth == 1 {
				*part = append(*part, t)
			}
		case t.is(")") && depth > 0:
			depth--
		case depth > 0:
		case t.is(")"), t.is("SELECT"), t.is("WHERE"):
			return list, from
		case t.is("FROM"):
			part = &from
		default:
			*part = append(*part, t)
		}
	}

	return list, from
}

// wordsAfterTable are the keywords that may follow a table that has no alias.
var wordsAfterTable = strings.Fields("JOIN INNER LEFT RIGHT CROSS NATURAL STRAIGHT_JOIN ON USING USE FORCE IGNORE " +
	"PARTITION GROUP HAVING WINDOW ORDER LIMIT OFFSET FETCH FOR LOCK UNION EXCEPT INTERSECT")

// findAlias returns the name by which a FROM clause knows a table, or "" if it does not have the table.
func (d Dialect) findAlias(from []token, id TableID) string {
	for i := 2; i < len(from); i++ {
		if !from[i-1].is(".") || d.fold(TableID{from[i-2].text, from[i].text}) != d.fold(id) {
			continue
		}

		rest := from[i+1:]
		if len(rest) > 0 && rest[0].is("AS") {
			rest = rest[1:]
		}
		if len(rest) > 0 && rest[0].isName() && !slices.ContainsFunc(wordsAfterTable, rest[0].is) {
			return rest[0].text
		}

		return from[i].text
	}

	return ""
}

// findStar returns the index of the star of * or alias.* in a select list, or -1.
func findStar(list []token, alias string) int {
	for i, t := range list {
		endsItem := i == len(list)-1 || list[i+1].is(",")
		isOfOtherTable := i >= 2 && list[i-1].is(".") && !isSameName(list[i-2].text, alias)
		if t.is("*") && endsItem && !isOfOtherTable {
			return i
		}
	}

	return -1
}

// listInvisible returns the invisible columns that a select list does not name, each after a comma.
func (t *Table) listInvisible(alias string, list []token) string {
	quote := func(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

	var text strings.Builder
	for _, c := range t.Columns {
		namesColumn := func(item token) bool { return item.isName() && isSameName(item.text, c.Name) }
		if c.IsInvisible && !slices.ContainsFunc(list, namesColumn) {
			text.WriteString(", " + quote(alias) + "." + quote(c.Name))
		}
	}

	return text.String()
}
