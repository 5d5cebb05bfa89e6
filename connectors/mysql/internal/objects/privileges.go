package objects

import (
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

var grantOnDatabase = regexp.MustCompile("^GRANT ([A-Z0-9_, ]+) ON (\\*|`(?:[^`]|``)+`)\\.\\* TO ")

// SeesTriggers reports whether the server shows the triggers of a database to the user of a connection.
func SeesTriggers(conn *server.Conn, database string) (bool, error) {
	grants, err := conn.Rows(1, "SHOW GRANTS")
	_, lacked := findUnseen(slices.Concat(grants...), database)
	return !slices.Contains(lacked, "TRIGGER"), err
}

// findUnseen returns the kinds of objects in a database that the server hides from a user without an error, and the
// privileges that would show them. grants is the result of SHOW GRANTS.
func findUnseen(grants []string, database string) (kinds, privileges []string) {
	var granted []string
	for _, line := range grants {
		match := grantOnDatabase.FindStringSubmatch(line)
		if match == nil || match[2] != "*" && !matchesDatabase(dbobjects.Unquote(match[2]), database) {
			continue
		}
		for privilege := range strings.SplitSeq(match[1], ",") {
			privilege = strings.TrimSpace(privilege)
			if showsRoutines := privilege == "SHOW_ROUTINE" || privilege == "SELECT" && match[2] == "*"; showsRoutines {
				privilege = "EXECUTE"
			}
			granted = append(granted, privilege)
		}
	}

	for _, need := range [][2]string{{"routines", "EXECUTE"}, {"triggers", "TRIGGER"}, {"events", "EVENT"}} {
		if !slices.Contains(granted, need[1]) && !slices.Contains(granted, "ALL PRIVILEGES") {
			kinds, privileges = append(kinds, need[0]), append(privileges, need[1])
		}
	}
	return kinds, privileges
}

// matchesDatabase reports whether the pattern of a grant, which is one of LIKE, matches a database.
func matchesDatabase(pattern, database string) bool {
	pattern = strings.NewReplacer(`\\_`, "_", `\\%`, "%", "_", ".", "%", ".*").Replace(regexp.QuoteMeta(pattern))
	isMatch, _ := regexp.MatchString("^"+pattern+"$", database) // it is valid, since it was quoted
	return isMatch
}
