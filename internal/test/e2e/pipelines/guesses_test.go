package pipelines

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// guessedRows is the number of usual rows that make a file large enough for a copy to guess its types.
const guessedRows = 36_000

// writeGuessedFile writes CSV with the columns n, day, late and text. Near its end, where no sample looks, it has one more row,
// which begins with some cells.
func (p *pipeline) writeGuessedFile(name, usualDay, lateCells string) string {
	text, padding := []byte("n,day,late,text\n"), strings.Repeat("x", 1000)
	for n := range guessedRows {
		if text = fmt.Appendf(text, "%d,%s,,%s\n", n, usualDay, padding); n == guessedRows-500 {
			text = fmt.Appendf(text, "%s,last\n", lateCells)
		}
	}
	must(p.t, os.WriteFile(p.pathOf(name), text, 0o600))
	return p.pathOf(name)
}

// messagesOfCopy runs a copy. It returns its standard output, and its standard error without the lines about its progress.
func (p *pipeline) messagesOfCopy(args ...string) (stdout []byte, messages string) {
	var stderr bytes.Buffer
	command := p.command(p.t.Context(), append([]string{"copy"}, args...)...)
	command.Stderr = &stderr
	stdout, err := command.Output()

	for line := range strings.Lines(stderr.String()) {
		if strings.HasPrefix(line, "Warning") || strings.HasPrefix(line, "penstock:") || strings.Contains(line, "reading file") {
			messages += line[strings.LastIndex(line, "reading file")+1:] // without the name of the target
		}
	}
	return stdout, fmt.Sprint(messages, err)
}

func TestCopyGivesTheSameRowsAndMessagesWithAGuess(t *testing.T) {
	tier.In(t, tier.Full)
	for name, c := range map[string]struct{ usualDay, lateCells, want string }{
		"right":             {"13.02.2024", "7,01.02.2024,", "<nil>"},
		"with a warning":    {"2024-01-02", "NA,2024-01-02,1", "stays text"},
		"ambiguous at once": {"01/02/2024", "7,13/02/2024,", "<nil>"},
		"broken":            {"2024-01-02", "7", "line 35503: the row has 2 cells"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCopies(t, "files")
			source := p.writeGuessedFile("a.csv", c.usualDay, c.lateCells)

			wantedRows, wantedMessages := p.messagesOfCopy(source, "-") // that allows no guess
			_, messages := p.messagesOfCopy(source, p.pathOf("b.csv"))

			if rows, _ := os.ReadFile(p.pathOf("b.csv")); !bytes.Equal(rows, wantedRows) {
				t.Errorf("the rows are %.100q, want %.100q", rows, wantedRows)
			}
			if messages != wantedMessages || !strings.Contains(messages, c.want) {
				t.Errorf("the messages are %q, want %q with %q", messages, wantedMessages, c.want)
			}
		})
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAWrongGuessLeavesNoTraceInPostgreSQL(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newDatabase(t, postgres), newCopies(t, "files")
	source := p.writeGuessedFile("a.csv", "2024-01-02", "0.5,2024-01-03,7")
	_, err := db.Exec("CREATE TABLE public.replaced (n numeric, day date, late int, text text); " +
		"CREATE TABLE public.appended (LIKE public.replaced)")
	must(t, err)

	p.copy(0, "36,001 rows", source, db.url, "--as", "created")
	p.copy(0, "36,001 rows", source, db.url, "--as", "absent", "--replace")
	p.copy(0, "36,001 rows", source, db.url, "--as", "replaced", "--replace")
	p.copy(0, "36,001 inserted", source, db.url, "--as", "appended", "--append")

	for name, lateType := range map[string]string{"created": "bigint", "absent": "bigint", "replaced": "integer", "appended": "integer"} {
		expectRows(t, db.DB, "SELECT count(*) || ':' || sum(n) || ':' || sum(late) FROM public."+name, "36001:647982000.5:7")
		expectRows(t, db.DB, "SELECT column_name || ':' || data_type FROM information_schema.columns WHERE table_name = '"+name+
			"' ORDER BY ordinal_position", "n:numeric day:date late:"+lateType+" text:text")
	}
	expectRows(t, db.DB, "SELECT count(*) FROM pg_class WHERE relname LIKE '%penstock%'", "0")
	if printed := p.output.String(); strings.Contains(printed, "paused") || strings.Contains(printed, "the copy has changed") {
		t.Errorf("the copies have printed\n%s", printed)
	}
}
