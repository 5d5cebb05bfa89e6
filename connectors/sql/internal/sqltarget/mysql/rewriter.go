package mysql

import (
	"regexp"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// rewriter puts the name of the target's database into the SQL of MySQL. Otherwise a view would still read the source's
// tables if both are on one server, and a trigger would write them.
type rewriter struct {
	database string             // empty if the databases keep their names
	names    map[[2]string]bool // of the source's objects, in lower case
}

func newRewriter(d *dbobjects.Database, database string) rewriter {
	r := rewriter{database, map[[2]string]bool{}}
	for _, o := range d.Objects {
		r.names[[2]string{strings.ToLower(o.Name.Namespace), strings.ToLower(o.Name.Table)}] = true
	}
	return r
}

// tokensFor returns a pattern for the comments, strings and dotted names of a sql_mode. Its groups are the first two parts of
// a name.
func tokensFor(mode string) *regexp.Regexp {
	text := `'(?:[^'\\]|\\.)*'`
	if strings.Contains(mode, "NO_BACKSLASH_ESCAPES") {
		text = `'[^']*'`
	}

	name := "(?:`[^`]*`)+|[\\w$@\\x{80}-\\x{10ffff}]+"
	if strings.Contains(mode, "ANSI_QUOTES") {
		name += `|(?:"[^"]*")+`
	} else {
		text += "|" + strings.ReplaceAll(text, "'", `"`)
	}

	const comment, dot = `/\*.*?\*/|(?:--[ \t]|#)[^\n]*`, `\s*\.\s*`
	dotted := `(` + name + `)(?:` + dot + `(` + name + `)(?:` + dot + `(?:` + name + `))?)?`
	return regexp.MustCompile(`(?s)` + comment + `|` + text + `|` + dotted)
}

// rewrite returns the SQL of an object. A table or an alias may have the name of the database, so that name only counts
// before the name of an object.
func (r rewriter) rewrite(o dbobjects.Object) string {
	if r.database == "" {
		return o.SQL
	}

	tokens := tokensFor(o.Settings["sql_mode"])
	return tokens.ReplaceAllStringFunc(o.SQL, func(token string) string {
		match := tokens.FindStringSubmatch(token)
		name := [2]string{strings.ToLower(dbobjects.Unquote(match[1])), strings.ToLower(dbobjects.Unquote(match[2]))}
		if match[2] == "" || !r.names[name] {
			return token
		}
		return quote(r.database) + token[len(match[1]):]
	})
}
