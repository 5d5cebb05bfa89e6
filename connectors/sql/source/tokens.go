package source

import (
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// quotedToken stands for any string or quoted name.
const quotedToken = "'"

// These are regular expressions for what can be quoted.
const (
	inQuotes     = `'[^']*'|"[^"]*"` // a doubled quote makes two tokens, which does no harm
	inBackticks  = "`[^`]*`"
	inBrackets   = `\[(?:[^\]]|\]\])*\]`
	withEscapes  = `'(?:[^'\\]|\\.|'')*'`
	ofOracleOnly = `[Qq]'(?:\[.*?\]|\{.*?\}|\(.*?\)|<.*?>|!.*?!)'`
)

// syntax is what a dialect skips and quotes. Its expressions match only at the beginning of a text.
type syntax struct {
	skipped       *regexp.Regexp // space, and comments that end with their line
	quoted        *regexp.Regexp
	nestsComments bool
}

var (
	spaceOrComment = atStart(`\s+|--[^\n]*`)
	dollarQuote    = atStart(`\$(?:[\pL_][\pL\w]*)?\$`) // of PostgreSQL
	wordOrSign     = atStart(`[\w@$[:^ascii:]]+|.`)

	// MySQL runs what is in a comment that begins with /*!, so only its beginning and its end are skipped.
	mySQLSyntax = syntax{
		skipped: atStart(`\s+|(?:#|--[ \t])[^\n]*|--[\r\n]|/\*M?!\d*|\*/`),
		quoted:  atStart(withEscapes, `"(?:[^"\\]|\\.)*"`, inBackticks),
	}

	syntaxes = map[sqldb.Dialect]syntax{
		sqldb.MySQL:      mySQLSyntax,
		sqldb.MariaDB:    mySQLSyntax,
		sqldb.PostgreSQL: {skipped: spaceOrComment, quoted: atStart(`[Ee]`+withEscapes, inQuotes), nestsComments: true},
		sqldb.SQLite:     {skipped: spaceOrComment, quoted: atStart(inQuotes, inBackticks, inBrackets)},
		sqldb.SQLServer:  {skipped: spaceOrComment, quoted: atStart(inQuotes, inBrackets), nestsComments: true},
		sqldb.Oracle:     {skipped: spaceOrComment, quoted: atStart(ofOracleOnly, inQuotes)},
	}
)

func atStart(alternatives ...string) *regexp.Regexp {
	return regexp.MustCompile(`(?s)^(?:` + strings.Join(alternatives, "|") + `)`)
}

// tokensOf splits SQL into words in upper case, single signs, and quotedToken. It leaves comments out.
func tokensOf(d sqldb.Dialect, text string) (tokens []string) {
	s := syntaxes[d]
	for text != "" {
		if skipped := s.skipped.FindString(text); skipped != "" {
			text = text[len(skipped):]
		} else if strings.HasPrefix(text, "/*") {
			text = s.afterComment(text)
		} else if quoted := s.quoted.FindString(text); quoted != "" {
			tokens, text = append(tokens, quotedToken), text[len(quoted):]
		} else if quote := dollarQuote.FindString(text); quote != "" && d == sqldb.PostgreSQL {
			_, text, _ = strings.Cut(text[len(quote):], quote)
			tokens = append(tokens, quotedToken)
		} else {
			token := wordOrSign.FindString(text)
			tokens, text = append(tokens, strings.ToUpper(token)), text[len(token):]
		}
	}
	return tokens
}

// afterComment returns what follows the /* comment */ with which a text begins.
func (s syntax) afterComment(text string) string {
	text = text[len("/*"):]
	for depth := 1; depth > 0 && text != ""; {
		switch {
		case strings.HasPrefix(text, "*/"):
			depth, text = depth-1, text[2:]
		case strings.HasPrefix(text, "/*") && s.nestsComments:
			depth, text = depth+1, text[2:]
		default:
			text = text[1:]
		}
	}
	return text
}
