package filereader

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// guessedColumn has the usual values of a column, and some that may contradict them.
type guessedColumn struct{ usual, rare []string }

var guessedCSVColumns = []guessedColumn{
	{[]string{"1", "-20", "300", ""}, []string{"123456789", "007", "1.5", "N/A", "x", "1e+3", "1 000"}},
	{[]string{"1", "123456789012345"}, []string{"1234567890123456", "1234567890123456789"}},
	{[]string{"1.5", "-20.25", "0"}, []string{"1.234", "12345.5", `"1,5"`, "123456789012345678.5", "NULL", " 2.5 "}},
	{[]string{"1.234", "2.500"}, []string{"1.5", `"1,5"`, "3.125"}},
	{[]string{"2024-02-29", "1969-12-31"}, []string{"2024-01-01 10:00:00", "13/02/2024", "9999-12-31", "2023-02-29", "1 Jan 2024"}},
	{[]string{"2024-02-29 10:00:00.5"}, []string{`"2024-02-29 10:00:00,5"`, "2024-02-29 10:00:00Z", "1600-01-01"}},
	{[]string{"2024-02-29 10:00:00"}, []string{"2024-02-29 10:00:00.0000001", "2024-02-29 10:00:00.5"}},
	{[]string{"words", "more words"}, []string{" N/A ", "     ", "#N/A", "12345"}},
	{[]string{"2024-02-29T10:00:00Z"}, []string{"2024-02-29 10:00:00", "2024-02-29T10:00:00.123456789Z", "2024-02-29T10:00:00+01:00"}},
	{[]string{"01.02.2024", "03.03.2024"}, []string{"13.02.2024", "02.13.2024", "01/02/2024", "01.02.24"}},
	{[]string{"01/02/2024"}, []string{"13/02/2024", "02/13/2024"}},
	{[]string{"true", "FALSE", ""}, []string{"1", "yes", "null"}},
	{[]string{"a", "é", "", `""`, `"a,b"`}, []string{"NA", `"NA"`, "5", "caf\xe9", `7"`, `"a"b`, "a,b", `"a`, "Total"}},
	{[]string{"a", "\"1\n2,3\n\"", "\"say \"\"a\"\"\n\n\""}, []string{"\"a\r\nb\"", "\"1,1\n2,2\""}},
	{[]string{"", "", "", "", "", "", "", "b"}, []string{"1", "2024-01-01", "N/A"}},
	{[]string{"", "", "", "", "", "1", "2", "3", "b"}, []string{"c"}},
	{[]string{"", "", "", "", "4"}, []string{"c"}},
	{[]string{""}, []string{"1", "a", "NA"}},
}

var guessedJSONColumns = []guessedColumn{
	{[]string{"1", "-20", "null"}, []string{"123456", "1.5", "1e3", `"1"`, "9007199254740993", "01", "123456789012345678901"}},
	{[]string{"1.5", "2", "0.25"}, []string{"0.125", "1e-3", "true", "{}", "12345678901234567.5"}},
	{[]string{"1e3", "2.5"}, []string{"9007199254740993", "7"}},
	{[]string{`"a"`, `"a\nb\u00e9"`, `""`}, []string{"1", "[]", "\"caf\xe9\"", `"a`, `1,"late":2`}},
	{[]string{`{"a": [1, null]}`, "[]"}, []string{`"a"`, "5"}},
	{[]string{"null"}, []string{"true", `"a"`}},
}

// guessedText returns a file with a few surprises. They tend to come late.
func guessedText(r *rand.Rand, isJSON bool) string {
	kinds := guessedCSVColumns
	if isJSON {
		kinds = guessedJSONColumns
	}
	columns, names := make([]guessedColumn, 1+r.IntN(4)), []string{"a", "b", "c", "d"}
	for i := range columns {
		columns[i] = kinds[r.IntN(len(kinds))]
	}

	rows := make([][]string, 400+r.IntN(400))
	for i := range rows {
		for _, c := range columns {
			rows[i] = append(rows[i], pick(r, c.usual...))
		}
	}
	somewhere := func() int { return []int{len(rows) - 1, len(rows) - 1 - r.IntN(100), r.IntN(len(rows))}[r.IntN(3)] }
	for range r.IntN(3) {
		column := r.IntN(len(columns))
		rows[somewhere()][column] = pick(r, columns[column].rare...)
	}

	header, lines := strings.Join(names[:len(columns)], ","), make([]string, len(rows))
	for i, row := range rows {
		if lines[i] = strings.Join(row, ","); isJSON {
			for j := range row {
				row[j] = fmt.Sprintf("%q:%s", names[j], row[j])
			}
			lines[i] = "{" + strings.Join(row, ",") + "}"
		}
	}
	for range r.IntN(4) / 2 * r.IntN(4) {
		commas := strings.Repeat(",", len(columns)-1)
		lines[somewhere()] += "\n" + pick(r, "", "", "", header, commas, "Total"+commas, "\nnote"+commas, "1"+commas)
	}

	if !isJSON {
		lines[0] = header + "\n" + lines[0]
	}
	return pick(r, "", "", byteOrderMark) + strings.Join(lines, pick(r, "\n", "\r\n")) + pick(r, "\n", "\n", "", "\n\n")
}

// loaded is all that a copy takes from a file.
type loaded struct {
	Schema  string
	Notes   []Note
	Extents map[string]Extent
	Rows    []string // with the errors among them
	Err     string
}

func describeFields(r *Reader) string {
	encoded, _ := json.Marshal(tablestream.Schema{Schema: r.Schema()})
	return string(encoded)
}

// loadPieces reads a file as a copy does: it finds the profile, and then reads the pieces with readers of their own, here in a
// random order. It reports whether that profile was a guess.
func loadPieces(t *testing.T, r *rand.Rand, content string, o Options, sizes passSizes) (got loaded, isGuess bool, _ error) {
	first, err := openWith(strings.NewReader(content), o, sizes)
	if err != nil {
		return loaded{Err: err.Error()}, o.Guesses, err
	}
	defer first.Close()
	got, isGuess = loaded{Schema: describeFields(first), Notes: first.Notes(), Extents: first.Extents()}, first.Profile().IsGuess()

	encoded, err := json.Marshal(first.Profile())
	must(t, errors.Join(err, json.Unmarshal(encoded, &o.Profile)))
	o.Schema, _ = Merge(nil, first.Schema())

	pieces := first.Pieces()
	if r.IntN(4) == 0 { // as with a key, or a limit on the rate
		pieces = pieces[:1]
	}
	rows := make([][]string, len(pieces))
	var failure error
	for _, i := range r.Perm(len(pieces)) {
		isLast, records := i == len(pieces)-1, pieces[i].Records
		if o.From, o.Until = pieces[i].From, 0; isGuess && !isLast {
			o.Until = pieces[i+1].From.Offset
		}
		reader, err := openWith(strings.NewReader(content), o, sizes)
		must(t, err)

		next := []func() (*Record, error){reader.Next, throughVectors(reader)}[r.IntN(2)]
		for err == nil && (isGuess || isLast || int64(len(rows[i])) < records) {
			var record *Record
			if record, err = next(); err == nil {
				rows[i] = append(rows[i], string(record.Value))
			} else if isBrokenRow(err) {
				rows[i], err = append(rows[i], err.Error()), nil
			}
		}
		if reader.Close(); err != nil && err != io.EOF {
			failure, got.Err = err, err.Error()
		}
	}

	for _, ofPiece := range rows {
		got.Rows = append(got.Rows, ofPiece...)
	}
	return got, isGuess, failure
}

func TestOnePassAndTwoGiveTheSameTablesAndMessages(t *testing.T) {
	seed, outcomes := testenv.Seed(t), map[string]int{}
	rounds := testenv.Rounds(300, 4000)
	for round := range uint64(rounds) {
		r := rand.New(rand.NewPCG(seed, round))
		o := named(pick(r, "a.csv", "a.csv", "a.jsonl"))
		text := guessedText(r, o.Name == "a.jsonl")
		content := text
		if r.IntN(5) == 0 {
			content = compress(t, ".gz", text)
		}

		o.NeedsColumns, o.KeepsEmptyRows, o.Size, o.NullText = true, r.IntN(2) == 0, int64(len(content)), pick(r, "", "", "", "NA")
		o.Declared = &Declared{Kinds: map[string]ColumnKind{"a": pick(r, "", "", "", "text", "number", "time text")}}
		want, _, _ := loadPieces(t, r, content, o, usualPassSizes())

		sizes := passSizes{blockBytes: 1 + r.IntN(200), blocks: 2 + r.IntN(4), probeBytes: 40 + r.IntN(200)}
		sizes.sampleBytes, sizes.pieceBytes = int64(len(text)/(2+r.IntN(8))), int64(1+len(text)/(1+r.IntN(10)))
		o.Guesses, o.CheckedPath = true, filepath.Join(t.TempDir(), "checked")
		got, isGuess, err := loadPieces(t, r, content, o, sizes)
		outcome := map[bool]string{false: "no guess", true: "right"}[isGuess]
		if isGuess && err != nil {
			o.Guesses, outcome = false, "wrong"
			got, _, _ = loadPieces(t, r, content, o, sizes)
		}

		if outcomes[outcome]++; !cmp.Equal(want, got) {
			t.Fatalf("round %d (%s) with %+v differs:\n%s\nin %q", round, outcome, sizes, cmp.Diff(want, got), text)
		}
	}

	if t.Log(outcomes); min(outcomes["right"], outcomes["wrong"], outcomes["no guess"]) < rounds/10 {
		t.Errorf("the outcomes are too uneven: %v", outcomes)
	}
}

// countedFile counts the bytes that are read of it.
type countedFile struct {
	*strings.Reader
	bytes int
}

func (f *countedFile) ReadAt(b []byte, offset int64) (int, error) {
	n, err := f.Reader.ReadAt(b, offset)
	f.bytes += n
	return n, err
}

func TestThePassAfterAWrongGuessSkipsWhatWasChecked(t *testing.T) {
	row := "1,\"" + strings.Repeat("a", 1000) + "\nb\"\n"
	content := "n,text\n" + strings.Repeat(row, 24_000) + "1.5,c\n" + strings.Repeat(row, 200)
	sizes := usualPassSizes()
	sizes.sampleBytes, sizes.pieceBytes, sizes.blocks = 100_000, 2<<20, 2
	o := named("a.csv")
	o.Size, o.Guesses, o.CheckedPath = int64(len(content)), true, filepath.Join(t.TempDir(), "checked")
	open := func() (schema string, bytesRead int) {
		file := &countedFile{Reader: strings.NewReader(content)}
		r, err := openWith(file, o, sizes)
		must(t, err)
		defer r.Close()
		return describeFields(r), file.bytes
	}

	guessed, forGuess := open()
	_, _, err := loadPieces(t, rand.New(rand.NewPCG(1, 1)), content, o, sizes)
	o.Guesses = false
	final, forPass := open()

	if !errors.Is(err, ErrWrongGuess) || guessed == final || max(forGuess, forPass) > len(content)/4 {
		t.Errorf("of %d bytes, %d give %s, and %d give %s after %v", len(content), forGuess, guessed, forPass, final, err)
	}
}
