package pgdump

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Entry is an entry in the archive of pg_dump.
type Entry struct {
	ID      string
	Address string   // as in a dbobjects.Object
	Needs   []string // the IDs of other entries

	Kind, Schema, Tag, Owner string

	SQL      string
	OwnerSQL string // ALTER ... OWNER TO, or empty
}

var (
	listedEntry = regexp.MustCompile(`(?m)^(\d+); (\d+) (\d+) `)
	entryHeader = regexp.MustCompile(`\n--\n-- TOC entry (\d+) \(class (\d+) OID (\d+)\)\n(?:-- Dependencies:(.*)\n)?` +
		`-- Name: (.*); Type: ([A-Z ]+); Schema: (.*); Owner: (.*)\n(?:-- .*\n)*--\n`)

	// These end the text of an entry.
	settingsOfNext = regexp.MustCompile(`(\nSET default_\w+ = .*;\s*)+$`)
	ownerStatement = regexp.MustCompile(`\n(ALTER (?:[^"\n;]|"[^"]*")+ OWNER TO (?:[^"\n;]|"[^"]*")+;)\s*$`)
)

// parseScript returns the entries in the script of pg_restore --verbose. The body of a function may have what looks like
// the header of an entry, so only the headers count that pg_restore --list has too.
func parseScript(script, list string) (entries []Entry, _ error) {
	counts := map[[3]string]int{}
	for _, match := range listedEntry.FindAllStringSubmatch(list, -1) {
		counts[[3]string(match[1:])] = 0
	}

	if end := strings.LastIndex(script, "\n-- Completed on "); end >= 0 {
		script = script[:end]
	}
	for _, at := range slices.Backward(entryHeader.FindAllStringIndex(script, -1)) {
		match := entryHeader.FindStringSubmatch(script[at[0]:at[1]])
		if _, isListed := counts[[3]string(match[1:])]; !isListed {
			continue
		}
		counts[[3]string(match[1:])]++

		e := Entry{ID: match[1], Address: match[2] + "/" + match[3], Needs: strings.Fields(match[4])}
		e.Tag, e.Kind, e.Schema, e.Owner = match[5], match[6], match[7], match[8]
		e.SQL = settingsOfNext.ReplaceAllString(script[at[1]:], "")
		if owner := ownerStatement.FindStringSubmatch(e.SQL); owner != nil {
			e.SQL, e.OwnerSQL = strings.TrimSuffix(e.SQL, owner[0]), owner[1]
		}
		if slices.Contains([]string{"TABLE", "VIEW", "MATERIALIZED VIEW", "FOREIGN TABLE"}, e.Kind) {
			e.SQL = columnOptions.ReplaceAllStringFunc(e.SQL, withoutInternalOptions)
		}
		e.SQL = strings.TrimSpace(e.SQL)
		entries, script = append(entries, e), script[:at[0]]
	}

	for listed, count := range counts {
		if count != 1 {
			return nil, fmt.Errorf("the script of pg_restore has entry %s, for the OID %s, %d times", listed[0], listed[2], count)
		}
	}

	slices.Reverse(entries)
	return entries, nil
}

var columnOptions = regexp.MustCompile(`\n(ALTER (?:FOREIGN )?TABLE ONLY .* ALTER COLUMN .* SET \()(.*)\);`)

// withoutInternalOptions keeps the options of a column that a user can set. Some servers store options of their own there,
// which differ between two equal tables, and which other servers refuse.
func withoutInternalOptions(statement string) string {
	match := columnOptions.FindStringSubmatch(statement)
	isInternal := func(option string) bool { return !strings.HasPrefix(option, "n_distinct") }
	options := slices.DeleteFunc(strings.Split(match[2], ", "), isInternal)
	if len(options) == 0 {
		return ""
	}
	return "\n" + match[1] + strings.Join(options, ", ") + ");"
}
