package filereader

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

func pick(r *rand.Rand, choices ...string) string { return choices[r.IntN(len(choices))] }

// randomCSV returns a file in which a few late rows change types, are broken, or need a note.
func randomCSV(r *rand.Rand) string {
	end := pick(r, "\n", "\r\n", "\r")
	text := "id,price,at,note" + end
	for row := range 600 {
		cells := []string{
			strconv.Itoa(row), pick(r, "1.5", "-20.25", "0", ""), pick(r, "2024-02-29", "1969-12-31 23:59:59.5"),
			pick(r, "a", "", `""`, "é", `"a,b"`, `"1`+end+`2,3.5,2024-01-01,x`+end+`"`, `"say ""a""`+end+end+`"`),
		}
		if row > sampleRows && r.IntN(80) == 0 {
			cells[r.IntN(len(cells))] = pick(r, "N/A", "007", "1.234", `7"`, `"a"b`, "a,b", "caf\xe9", "13/02/2024", "1e+3",
				"123456789012345678.5", end+end+"1", "x"+end+",,,"+end+"id,price,at,note"+end)
		}
		text += strings.Join(cells, ",") + end
	}
	return text + pick(r, "", "", "Total,1,,")
}

func randomObjects(r *rand.Rand) string {
	var rows []string
	for row := range 400 {
		last := pick(r, `"s":"a\nb\u00e9"`, `"s":""`, `"o": {"a": [1, null]}`, `"n":1.5`, `"n":-2`, `"none":null`)
		if r.IntN(80) == 0 {
			last = pick(r, `"n":1e3`, `"n":9007199254740993`, `"n":0.125`, `"n":{}`, `"l\u0061te":true`, `"id":"x"`, `"n":01`)
		}
		rows = append(rows, fmt.Sprintf(`{"id":%d,%s}`, row, last))
	}
	return pick(r, strings.Join(rows, "\n")+"\n", strings.Join(rows, "\r\n\n")+"\n", "[\n"+strings.Join(rows, ",\n")+"]")
}

func randomRowGroups(r *rand.Rand) string {
	type row struct {
		Small    int32
		Unsigned uint32
		Text     *string
		Ratio    float64
		List     []int64   `parquet:",list"`
		Day      int32     `parquet:",date"`
		Price    int64     `parquet:",decimal(2:12)"`
		At       time.Time `parquet:",timestamp(microsecond)"`
	}

	rows := make([]row, 300)
	for i := range rows {
		rows[i] = row{Small: -r.Int32(), Unsigned: r.Uint32(), Ratio: r.Float64(), List: make([]int64, r.IntN(3))}
		rows[i].Day, rows[i].Price, rows[i].At = r.Int32N(3e6), 500-r.Int64N(1000), time.Unix(r.Int64N(1e9), 0)
		if r.IntN(3) > 0 {
			rows[i].Text = new(pick(r, "", "a", "é", "\xff"))
		}
	}

	var file strings.Builder
	_ = parquet.Write(&file, rows, parquet.MaxRowsPerRowGroup(10+r.Int64N(50))) // the reader would fail
	return file.String()
}

// collect returns the encodings of so many records at most, and the errors among them.
func collect(count int64, next func() (*Record, error)) (rows []string) {
	for range count {
		switch record, err := next(); {
		case err == nil:
			rows = append(rows, string(record.Value))
		case isBrokenRow(err):
			rows = append(rows, err.Error())
		default:
			return rows
		}
	}
	return rows
}

// throughVectors returns a function like r.Next whose values have passed vectors.
func throughVectors(r *Reader) func() (*Record, error) {
	batch := columns.Batch{Vectors: make([]columns.Vector, len(r.Schema().Fields()))}
	var vectors []*columns.Vector
	var schemas []*connectapi.Schema
	for i, field := range r.Schema().Fields() {
		batch.Vectors[i] = columns.NewExactVector(table.TypeOf(field.Schema), false)
		vectors, schemas = append(vectors, &batch.Vectors[i]), append(schemas, field.Schema)
	}

	return func() (*Record, error) {
		batch.Reset()
		if isComplete, err := r.NextInto(vectors); err != nil {
			return nil, err
		} else if !isComplete {
			return r.Last()
		}

		batch.EndRow()
		value, err := batch.AppendRows(nil, schemas)
		return &Record{Value: value}, err
	}
}

func TestOneReaderAndManyGiveTheSameRows(t *testing.T) {
	formats := map[string]func(*rand.Rand) string{"a.csv": randomCSV, "a.json": randomObjects, "a.parquet": randomRowGroups}
	for name, generate := range formats {
		for seed := range uint64(25) {
			t.Run(fmt.Sprint(name, seed), func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, 1))
				sizes := passSizes{blockBytes: 1 + r.IntN(200), blocks: 2 + r.IntN(6), pieceBytes: 900, pieceRows: 60}
				checkPieces(t, name, generate(r), sizes)
			})
		}
	}
}

func checkPieces(t *testing.T, name, content string, sizes passSizes) {
	o := named(name)
	o.NeedsColumns, o.KeepsFooter, o.Size = true, true, int64(len(content))
	open := func(sizes passSizes) *Reader {
		r, err := openWith(strings.NewReader(content), o, sizes)
		must(t, err)
		t.Cleanup(r.Close)
		return r
	}

	one, many := open(usualPassSizes()), open(sizes)
	if !one.Schema().Equal(many.Schema()) || !slices.Equal(one.Notes(), many.Notes()) || len(many.Pieces()) < 3 {
		t.Fatalf("%d pieces have %s with %v, want %s with %v", len(many.Pieces()), many.Schema(), many.Notes(), one.Schema(), one.Notes())
	}

	o.Schema, _ = Merge(nil, one.Schema())
	o.Profile = one.Profile()
	want := collect(math.MaxInt64, open(sizes).Next)

	var got []string
	o.Profile = many.Profile()
	for _, piece := range many.Pieces() {
		o.From = piece.From
		got = append(got, collect(piece.Records, throughVectors(open(sizes)))...)
	}
	if diff := cmp.Diff(want, got); diff != "" || len(want) < 300 {
		t.Errorf("the pieces of %d rows differ:\n%s", len(want), diff)
	}
}

// changingProfiler reads empty lines, and learns something from each block.
type changingProfiler struct {
	text  *text
	forks *int
}

func (p changingProfiler) step() error {
	if len(p.text.unread()) == 0 {
		return io.EOF
	}
	p.text.advance(1, 1)
	return nil
}

func (p changingProfiler) fork(t *text) changingProfiler {
	*p.forks++
	return changingProfiler{t, p.forks}
}

func (changingProfiler) join(changingProfiler) bool { return true }

func TestPassWastesFewBlocksWhileItsStateChanges(t *testing.T) {
	const blocks = 200
	f := &file{sizes: passSizes{blockBytes: 10, blocks: 8}}
	lines := &text{file: f, lineEnd: '\n', err: io.EOF, buffer: bytes.Repeat([]byte{'\n'}, 10*blocks)}
	p := pass[changingProfiler]{text: lines, profiler: changingProfiler{lines, new(int)}, hasLines: true}

	_, err := p.run()

	if forks := *p.profiler.forks; err != nil || forks == 0 || forks > blocks/2 {
		t.Errorf("%d blocks took %d forks: %v", blocks, forks, err)
	}
}

// mutate replaces, adds or removes a few characters.
func mutate(r *rand.Rand, text, alphabet string) []byte {
	for range r.IntN(3) {
		at, c := r.IntN(len(text)), r.IntN(len(alphabet))
		text = text[:at] + alphabet[c:c+r.IntN(2)] + text[at+r.IntN(2):]
	}
	return []byte(text)
}

func TestShortcutsAgreeWithTheGeneralParsers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 30_000 {
		var o jsonObject
		text := mutate(r, `{"a":[1.5e+3,{},-0],"b\n" :"some \ud83d\"long\\ text","c":{"d":null,"":true}}`, "\"\\{}[],: 0e.-u\t\x01")
		text = bytes.TrimSpace(text)
		members, _ := new(jsonvalue.Parser).Members(text)
		isSame := func(a jsonMember, b jsonvalue.Member) bool {
			return string(a.name) == b.Name && bytes.Equal(a.value, b.Value)
		}
		if o.scan(text) != (members != nil) || o.isScanned && !slices.EqualFunc(o.members, members, isSame) {
			t.Fatalf("%s has the members %q", text, o.members)
		}

		quick := splitter{dialect: dialect{separator: ',', quote: '"', escape: '\\', lineEnd: '\n'}}
		general := quick
		if text = mutate(r, `a,"b,c",,"",d`, "\", \\\r"); bytes.Contains(text, []byte{'"'}) && quick.splitLine(text) {
			if _, err := general.splitQuoted(text, true); err != nil || fmt.Sprint(quick.cells) != fmt.Sprint(general.cells) {
				t.Fatalf("%q has the cells %v, want %v", text, quick.cells, general.cells)
			}
		}

		var m moment
		if text = mutate(r, "2024-01-31T10:20:30.25Z", "069 :-.,Z"); m.parseISO(text) {
			if want, ok := parseMoment(bytes.Replace(text, []byte("-"), []byte("/"), 2)); !ok || m != want {
				t.Fatalf("%s is %+v, want %+v", text, m, want)
			}
		}

		day := time.Date(1, time.January, 1+r.IntN(3_652_059), 0, 0, 1, 0, time.UTC)
		if m = (moment{year: day.Year(), month: int(day.Month()), day: day.Day(), clock: time.Second}); m.unixMicro() != day.UnixMicro() {
			t.Fatalf("%s is %d", day, m.unixMicro())
		}
	}
}

func TestTablesLoseNoRowsSilently(t *testing.T) {
	for _, c := range []struct{ content, rows, note string }{
		{"e\r\na\r\n\r\n\"\"\r\ne\r\n", `{"e":"a"} {"e":null} {"e":""} {"e":"e"}`, ""},
		{"a,b\nx,y\n,\n\na,b\n", `{"a":"x","b":"y"}`, "skipped (2 in a.csv)"},
		{"id\n1\n2\n\n", `{"id":1} {"id":2}`, "skipped (1 in a.csv)"},
	} {
		o := named("a.csv")
		o.NeedsColumns, o.KeepsEmptyRows = true, c.note == ""

		if got := readAll(t, c.content, o); strings.Join(got.rows, " ") != c.rows || !strings.Contains(got.notes, c.note) {
			t.Errorf("%q gives %s with %q and %v", c.content, got, got.notes, got.err)
		}
	}
}

func TestFloatsOfPandasFitBooleansAndEmptyColumns(t *testing.T) {
	o := named("a.csv")
	o.Declared = &Declared{Kinds: map[string]ColumnKind{"flag": "boolean", "ended": "time", "doc": "json", "ratio": "number"}}
	expectRows(t, "id,flag\n1,1.0\n2,0.00\n3,\n4,0.5\n5,10\n", o,
		`{"id":1,"flag":"1"} {"id":2,"flag":"0"} {"id":3,"flag":null} {"id":4,"flag":"0.5"} {"id":5,"flag":"10"}`)

	o.Name, o.NeedsColumns = "a.jsonl", true
	expectRows(t, `{"flag":1.0}`+"\n"+`{"flag":0.0}`, o, `{"flag":"1"} {"flag":"0"}`)

	type row struct {
		Flag  *float64 `parquet:"flag"`
		Ended *float64 `parquet:"ended"`
		Doc   *int32   `parquet:"doc"`
		Ratio *float64 `parquet:"ratio"`
	}
	var file strings.Builder
	must(t, parquet.Write(&file, []row{{Flag: new(1.0), Ratio: new(1.0)}, {Flag: new(0.0)}, {}, {Flag: new(0.5)}}))
	o.Name = "a.parquet"
	expectRows(t, file.String(), o, `{"flag":"1","ended":null,"doc":null,"ratio":1.0} {"flag":"0","ended":null,"doc":null,"ratio":null} `+
		`{"flag":null,"ended":null,"doc":null,"ratio":null} {"flag":"0.5","ended":null,"doc":null,"ratio":null}`)

	r, err := Open(strings.NewReader(file.String()), Options{Config: o.Config, Name: o.Name, Size: int64(file.Len()), Declared: o.Declared})
	must(t, err)
	defer r.Close()
	if fields := r.Schema().Fields(); fields[1].Schema != emptySchema || fields[2].Schema != emptySchema {
		t.Errorf("the columns without values have the types %s and %s", fields[1].Schema, fields[2].Schema)
	}

	// Another file of the table has dates in that column.
	o.Schema = connectapi.NewStruct("").Field("ended", dateSchema).MustBuild()
	expectRows(t, file.String(), o, strings.TrimSpace(strings.Repeat(`{"ended":null} `, 4)))
}

func TestCellsAreReadForTheirDeclaredColumns(t *testing.T) {
	o := named("a.csv")
	o.Declared = &Declared{Kinds: map[string]ColumnKind{"t": "text", "n": "number", "b": "boolean", "x": "bytes", "d": "time"}}

	got := readAll(t, "T;n;b;x;d\n1.10;-010,5;Yes;\\x00\\xff;20240131\nNA;0;f;;NA\n;;t; NA;\n", o)

	want := `{"T":"1.10","n":"-10.5","b":"1","x":"AP8=","d":"20240131"}` + "\n" + `{"T":"NA","n":"0","b":"0","x":null,"d":null}` + "\n" +
		`{"T":null,"n":null,"b":"1","x":"IE5B","d":null}`
	if got.String() != want {
		t.Errorf("the rows are %s with %v, want %s", got, got.err, want)
	}
}
