package source

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// checkLimits refuses the limits and offsets that make an incremental mode lose rows.
func checkLimits(cfg Config, d sqldb.Dialect) error {
	if cfg.isBulk() {
		return nil
	}

	var queryErr, suffixErr error
	if query := findLimits(d, cfg.query()); query.hasLimit || query.hasOffset {
		queryErr = connectapi.ConfigErrorf(cfg.queryKey(), "its limit or offset would apply before the new rows are "+
			"selected, so rows would be lost; remove it, or if it is a limit, move it to query.suffix")
	}

	switch suffix := findLimits(d, cfg.QuerySuffix); {
	case suffix.hasOffset:
		suffixErr = connectapi.ConfigErrorf("query.suffix",
			"an offset would skip new rows at each poll, and they would be lost; remove it")
	case suffix.hasLimit && !cfg.usesID():
		suffixErr = connectapi.ConfigErrorf("query.suffix", "a limit may end among rows with one timestamp, "+
			"and the others would be lost; use mode=timestamp+incrementing")
	}
	return errors.Join(queryErr, suffixErr, checkOrderAndLocks(cfg, d))
}

// checkOrderAndLocks refuses what lets the position pass rows that were not read.
func checkOrderAndLocks(cfg Config, d sqldb.Dialect) error {
	for key, text := range map[string]string{cfg.queryKey(): cfg.query(), "query.suffix": cfg.QuerySuffix} {
		tokens := tokensOf(d, text)
		if i := slices.Index(tokens, "LOCKED"); i > 0 && tokens[i-1] == "SKIP" {
			return connectapi.ConfigErrorf(key, "rows that SKIP LOCKED leaves out would be lost; remove it")
		}
	}

	if tokens := tokensOf(d, cfg.QuerySuffix); len(tokens) > 0 && tokens[0] == "DESC" {
		return connectapi.ConfigErrorf("query.suffix", "with DESC the newest rows would come first, "+
			"and the others could be lost; remove it")
	}
	return nil
}

// warnOfLimitedSubquery warns of a limit that may be meant, such as in a join with the newest row of another table.
func warnOfLimitedSubquery(cfg Config, d sqldb.Dialect) error {
	if cfg.isBulk() || !findLimits(d, cfg.query()).hasLimitedSubquery {
		return nil
	}
	text := "a subquery in FROM or WITH has a limit or an offset, which applies before the new rows are selected. " +
		"The rows that it leaves out are never read. To read in portions, put a limit into query.suffix"
	return &connectapi.ConfigWarning{Key: cfg.queryKey(), Text: text}
}

// limits says how a query leaves rows out by their number.
type limits struct {
	hasLimit, hasOffset bool // in the outermost query
	hasLimitedSubquery  bool // in FROM or WITH
}

// role is what a part of a query is for.
type role uint8

const (
	outermost  role = iota // also if it is in parentheses, or a part of a UNION
	rowSource              // a subquery in FROM or WITH
	expression             // anything else. A limit there, as in a LATERAL join, picks values for each row.
)

// scope is a whole query, or what is in a pair of parentheses.
type scope struct {
	role   role
	clause string // the keyword that began the current clause; empty before a query
}

// findLimits reads just enough of a query's structure to tell which part each limit belongs to.
func findLimits(d sqldb.Dialect, query string) (found limits) {
	const lookahead = 4 // of limitAt
	tokens := slices.Concat([]string{""}, tokensOf(d, query), make([]string, lookahead))
	scopes := []scope{{role: outermost}}

	for i := 1; i < len(tokens)-lookahead; i++ {
		previous, token, current := tokens[i-1], tokens[i], &scopes[len(scopes)-1]
		switch {
		case token == "FROM" && previous == "DISTINCT": // IS DISTINCT FROM compares, and begins no clause
			tokens[i] = "="
		case token == "(":
			scopes = append(scopes, scope{role: current.roleAfter(previous)})
		case token == ")" && len(scopes) > 1:
			scopes = scopes[:len(scopes)-1]
		case previous == "." || previous == "AS" || current.role == expression: // the first two come before names
		default:
			current.advance(token)
			isLimit, isOffset := current.limitAt(d, previous, tokens[i:])
			if current.role == outermost {
				found.hasLimit, found.hasOffset = found.hasLimit || isLimit, found.hasOffset || isOffset
			} else if isLimit || isOffset {
				found.hasLimitedSubquery = true
			}
		}
	}
	return found
}

// advance notes the clause that a token begins, if any.
func (s *scope) advance(token string) {
	switch token {
	case "SELECT", "VALUES", "WHERE", "GROUP", "HAVING", "ORDER":
		s.clause = token
	case "FROM", "JOIN":
		s.clause = "FROM"
	case "WITH":
		s.clause = cmp.Or(s.clause, token)
	case "UNION", "INTERSECT", "EXCEPT", "MINUS":
		s.clause = ""
	}
}

// roleAfter returns the role of parentheses that follow a token.
func (s *scope) roleAfter(previous string) role {
	switch {
	case s.role == expression:
		return expression
	case s.clause == "", s.clause == "WITH" && previous == ")":
		return s.role
	case s.clause == "WITH" && (previous == "AS" || previous == "MATERIALIZED"),
		s.clause == "FROM" && (previous == "FROM" || previous == "JOIN" || previous == ","):
		return rowSource
	}
	return expression
}

// limitAt reports whether tokens begin with a limit or an offset. The forms that leave no rows out don't count.
func (s *scope) limitAt(d sqldb.Dialect, previous string, tokens []string) (isLimit, isOffset bool) {
	switch next := tokens[1]; tokens[0] {
	case "LIMIT":
		if d == sqldb.SQLServer || d == sqldb.Oracle { // there it is a name
			return false, false
		}
		if tokens[2] == "," {
			return true, next != "0"
		}
		const allRowsOfMySQL = "18446744073709551615"
		return !slices.Contains([]string{"ALL", "NULL", "-", allRowsOfMySQL}, next), false
	case "OFFSET":
		_, err := strconv.ParseUint(next, 10, 64) // where it is not reserved, it may be a name
		return false, next != "0" && (err == nil || next == "(" || d == sqldb.PostgreSQL)
	case "FETCH":
		return next == "FIRST" || next == "NEXT", false
	case "TOP":
		isOfSelect := d == sqldb.SQLServer && slices.Contains([]string{"SELECT", "DISTINCT", "ALL"}, previous)
		isAll := next == "100" && tokens[2] == "PERCENT" || tokens[2] == "100" && tokens[4] == "PERCENT"
		return isOfSelect && !isAll, false
	case "ROWNUM": // MariaDB has it as a function
		return s.clause == "WHERE" && (d == sqldb.Oracle || d.IsMySQL() && next == "("), false
	}
	return false, false
}
