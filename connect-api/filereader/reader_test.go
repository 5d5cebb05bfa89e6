package filereader

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/test/tier"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// result is what a file gives: a line of JSON for each record, "broken: …" for each broken row, and the position after each.
type result struct {
	rows      []string
	positions []Position
	notes     string
	err       error
}

func (r result) String() string { return strings.Join(r.rows, "\n") }

func (r result) problem() Problem {
	if e, ok := errors.AsType[*Error](r.err); ok {
		return e.Problem
	}
	return -1
}

func named(name string) Options { return Options{Name: name, Config: Config{InfersTypes: true}} }

func readAll(t testing.TB, content string, o Options) (got result) {
	t.Helper()
	o.Size = int64(len(content))
	r, err := Open(strings.NewReader(content), o)
	if err != nil {
		return result{err: err}
	}
	defer r.Close()

	for {
		record, err := r.Next()
		switch got.notes = strings.Trim(fmt.Sprint(r.Notes()), "[]"); {
		case err == nil:
			value := connectapi.NewValue(r.Schema(), record.Value)
			must(t, value.Check())
			text, err := jsonvalue.Format{NumericDecimals: true}.Append(nil, value)
			if err != nil { // such as NaN
				text = []byte(err.Error())
			}
			got.rows = append(got.rows, string(text))
		case isBrokenRow(err):
			got.rows = append(got.rows, "broken: "+err.Error())
		case err == io.EOF: //nolint:errorlint // a wrapped one is not the regular end
			return got
		default:
			got.err = err
			return got
		}
		got.positions = append(got.positions, r.Position())
	}
}

// checkResumes checks that a reader at some positions of a file returns the rest of it.
func checkResumes(t testing.TB, content string, o Options, whole result) {
	t.Helper()
	for i := 0; i < len(whole.rows); i += 1 + len(whole.rows)/8 {
		o.From = whole.positions[i]
		if got, want := readAll(t, content, o), strings.Join(whole.rows[i+1:], "\n"); got.String() != want || got.err != nil {
			t.Fatalf("after record %d of %.300q come\n%.500s\n%v, want\n%.500s", i+1, content, got, got.err, want)
		}
	}
}

var compressors = map[string]func(io.Writer) io.WriteCloser{
	".gz":     func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
	".snappy": func(w io.Writer) io.WriteCloser { return s2.NewWriter(w, s2.WriterSnappyCompat()) },
	".zst": func(w io.Writer) io.WriteCloser {
		encoder, _ := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<16))
		return encoder
	},
	".zip": func(w io.Writer) io.WriteCloser {
		archive := zip.NewWriter(w)
		entry, _ := archive.Create("rows")
		return struct {
			io.Writer
			io.Closer
		}{entry, archive}
	},
}

func compress(t testing.TB, extension, content string) string {
	var b bytes.Buffer
	w := compressors[extension](&b)
	_, err := io.WriteString(w, content)
	must(t, errors.Join(err, w.Close()))
	return b.String()
}

func numberedRows(rows int) string {
	var b strings.Builder
	b.WriteString("id,note\n")
	for i := range rows {
		fmt.Fprintf(&b, "%d,\"row\n%s\"\n", i, strings.Repeat("é", 500+i%100))
	}
	return b.String()
}

func TestReadersResumeInLargeAndCompressedFiles(t *testing.T) {
	content := numberedRows(2200)
	whole := readAll(t, content, named("a.csv"))
	if len(whole.rows) != 2200 || whole.err != nil {
		t.Fatalf("%d rows, %v", len(whole.rows), whole.err)
	}
	checkResumes(t, content, named("a.csv"), whole)

	small := numberedRows(50)
	whole = readAll(t, small, named("a.csv"))
	for extension := range compressors {
		o, packed := named("a.csv"+extension), compress(t, extension, small)
		if got := readAll(t, packed, o); got.String() != whole.String() {
			t.Errorf("%s gives %d rows and %v", extension, len(got.rows), got.err)
		}
		checkResumes(t, packed, o, whole)

		if got := readAll(t, packed[:len(packed)-9], o); got.problem() != Incomplete && extension != ".snappy" || got.err == nil {
			t.Errorf("half a file of %s gives %v", extension, got.err)
		}
	}
}

func TestChangedTextResumesOnlyAfterTheSameBytes(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"1\n2\n", "1\n2\n3\n", "3"},
		{"1\n2", "1\n2\n3\n", "3"},
		{"1\n2", "1\n23\n", "1\n23"},
		{"1\n2\n", "7\n2\n3\n", "7\n2\n3"},
		{"1\n2\n", "1\n", "1"},
		{"1\n2\n", "1\n2\n", ""},
	} {
		o := named("a.jsonl")
		o.From, o.MayHaveChanged = readAll(t, c.before, o).positions[1], true

		if got := readAll(t, c.after, o); got.String() != c.want || got.err != nil {
			t.Errorf("%q after %q gives %q, %v; want %q", c.after, c.before, got, got.err, c.want)
		}
	}
}

func TestHugeLineIsABrokenRow(t *testing.T) {
	huge := strings.Repeat("7", 3*readBytes)
	for name, content := range map[string]string{"a.csv": "n\n1\n" + huge + "\n2\n", "a.jsonl": "1\n" + huge + "\n2\n"} {
		o := named(name)
		o.MaxRecordBytes = 1024

		got := readAll(t, content, o)

		if len(got.rows) != 3 || !strings.Contains(got.rows[1], "record.max.bytes") || !strings.Contains(got.rows[2], "2") {
			t.Errorf("%s gives %.300s, %v", name, got, got.err)
		}
	}
}

func TestArchiveThatExpandsWithoutEndIsRefused(t *testing.T) {
	tier.In(t, tier.Full)
	member := compress(t, ".gz", strings.Repeat("7", 4<<20))

	got := readAll(t, strings.Repeat(member, 100), named("a.jsonl.gz"))

	if got.problem() != Unreadable || !strings.Contains(got.err.Error(), "file.max.expansion") {
		t.Errorf("got %v", got.err)
	}
}

type failingFile struct{}

func (failingFile) ReadAt([]byte, int64) (int, error) { return 0, io.ErrUnexpectedEOF }

func TestErrorOfTheStorageIsNotBlamedOnTheFile(t *testing.T) {
	for _, name := range []string{"a.csv", "a.jsonl", "a.avro", "a.parquet"} {
		_, err := Open(failingFile{}, Options{Name: name, Size: 100})

		if _, isOfContent := errors.AsType[*Error](err); isOfContent || err == nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestJSONLines(t *testing.T) {
	const content = "\uFEFF{\"id\":1,\"n\":2,\"x\":[1]}\r\n\n{\"id\":\n{\"n\":1.25,\"s\":\"\\u00e9\",\"id\":9007199254740993}\n{\"id\""
	o := named("a.ndjson")
	plain := readAll(t, content, o)
	o.NeedsColumns = true
	columns := readAll(t, strings.TrimSuffix(content, `{"id"`), o)

	if len(plain.rows) != 3 || plain.rows[0] != `{"id":1,"n":2,"x":[1]}` || plain.problem() != Incomplete {
		t.Errorf("got %s, %v", plain, plain.err)
	}
	want := `{"id":1,"n":2.00,"x":"[1]","s":null}
broken: line 3: it is not JSON: unexpected end of JSON input
{"id":9007199254740993,"n":1.25,"x":null,"s":"é"}`
	if columns.String() != want {
		t.Errorf("got %s, %v", columns, columns.err)
	}
}

func TestMergedSchemaFitsBothFiles(t *testing.T) {
	files := []string{"a,b,c,d\n1,2024-01-02,,5\n", "b,a,c,d,e\n2024-01-02 00:00:01,1.5,7,x,true\n"}
	o := named("a.csv")
	var merged *connectapi.Schema
	for _, content := range files {
		o.Size = int64(len(content))
		r, err := Open(strings.NewReader(content), o)
		must(t, err)
		merged, err = Merge(merged, r.Schema())
		must(t, err)
		r.Close()
	}

	o.Schema = merged
	got := fmt.Sprint(readAll(t, files[0], o), readAll(t, files[1], o))

	want := `{"a":1.0,"b":1704153600000000,"c":null,"d":"5","e":null} {"a":1.5,"b":1704153601000000,"c":7,"d":"x","e":true}`
	if got != want {
		t.Errorf("got %s", got)
	}
}

func ExampleOpen() {
	const content = "Orders\n\nid;price;day\n007;1.234,50;25.03.2024\n"
	r, err := Open(strings.NewReader(content), Options{Name: "orders.csv", Size: int64(len(content)), Config: Config{InfersTypes: true}})
	if err != nil {
		panic(err)
	}
	defer r.Close()

	for record, err := r.Next(); err == nil; record, err = r.Next() {
		text, _ := jsonvalue.Format{NumericDecimals: true}.Append(nil, connectapi.NewValue(r.Schema(), record.Value))
		fmt.Println(string(text), r.Position().Offset)
	}
	// Output: {"id":"007","price":1234.50,"day":19807} 45
}
