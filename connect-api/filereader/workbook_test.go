package filereader

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// workbookOf returns a workbook whose first sheet has some rows from B2 on. adjust may be nil.
func workbookOf(t *testing.T, rows [][]any, adjust func(*excelize.File)) string {
	book := excelize.NewFile()
	defer book.Close()
	for i := range rows {
		must(t, book.SetSheetRow("Sheet1", fmt.Sprint("B", i+2), &rows[i]))
	}
	if adjust != nil {
		adjust(book)
	}

	content, err := book.WriteToBuffer()
	must(t, err)
	return content.String()
}

// zipOf returns an archive of files that are given as pairs of a name and a content.
func zipOf(t *testing.T, pairs ...string) string {
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for pair := range slices.Chunk(pairs, 2) {
		w, err := archive.Create(pair[0])
		must(t, err)
		_, err = io.WriteString(w, pair[1])
		must(t, err)
	}
	must(t, archive.Close())
	return b.String()
}

// withSheetXML returns a workbook in which the XML of the first sheet is changed.
func withSheetXML(t *testing.T, content string, change func(string) string) string {
	return withXML(t, content, "xl/worksheets/sheet1.xml", change)
}

// withXML returns a workbook in which one file is changed.
func withXML(t *testing.T, content, name string, change func(string) string) string {
	archive, err := zip.NewReader(strings.NewReader(content), int64(len(content)))
	must(t, err)
	var pairs []string
	for _, z := range archive.File {
		var text strings.Builder
		must(t, unpack(z)(&text))
		if pairs = append(pairs, z.Name, text.String()); z.Name == name {
			pairs[len(pairs)-1] = change(text.String())
		}
	}
	return zipOf(t, pairs...)
}

func firstSheet() Options {
	o := named("a.xlsx")
	o.Part.Sheet, o.NeedsColumns = "Sheet1", true
	return o
}

func listParts(content, name string) ([]ListedPart, error) {
	return ListParts(strings.NewReader(content), Options{Name: name, Size: int64(len(content))}, func(string) bool { return true })
}

func TestCellsKeepTheirValuesWhateverTheirFormats(t *testing.T) {
	for _, c := range []struct {
		value        any
		format, want string
	}{
		{19.99, "0", "19.99"},
		{1.234, "", "1.234"},
		{-1234.5, `#,##0.00 "days";[Red]-0`, "-1234.5"},
		{0.075, "0%", "0.075"},
		{1.0 / 3, "0.00E+00", "0.3333333333333333"},
		{int64(123456789012345678), "", "123456789012345678"},
		{1067, "00000", `"01067"`},
		{"1.10", "", `"1.10"`},
		{"12", "", `"12"`},
		{"a \"b\",\nc", "", `"a \"b\",\nc"`},
		{true, "", "true"},
		{45293, "dd/mm/yy", "19724"},
		{45293, `[$-409]mmmm\ yyyy`, "19724"},
		{time.Date(1970, 1, 2, 0, 0, 1, 0, time.UTC), "", "86401000000"},
		{0.5, "h:mm AM/PM", `"12:00:00"`},
		{1.25, "[h]:mm", `"30:00:00"`},
	} {
		content := workbookOf(t, [][]any{{"v"}, {c.value}}, func(book *excelize.File) {
			if number, ok := c.value.(float64); ok { // excelize would round it to 15 digits
				must(t, book.SetCellDefault("Sheet1", "B3", fmt.Sprint(number)))
			}
			if c.format != "" {
				style, err := book.NewStyle(&excelize.Style{CustomNumFmt: &c.format})
				must(t, err)
				must(t, book.SetCellStyle("Sheet1", "B3", "B3", style))
			}
		})

		if got := readAll(t, content, firstSheet()); got.String() != `{"v":`+c.want+`}` {
			t.Errorf("%v as %q gives %s, %v; want %s", c.value, c.format, got, got.err, c.want)
		}
	}
}

func TestASheetGetsItsHeaderAsCSVDoes(t *testing.T) {
	rows := [][]any{{"Orders"}, {}, {"id", "note", "total"}, {1, nil, 2.5}, {}, {2, "x"}}
	content := workbookOf(t, rows, nil)

	got := readAll(t, content, firstSheet())

	if want := `{"id":1,"note":null,"total":2.5}` + "\n" + `{"id":2,"note":"x","total":null}`; got.String() != want {
		t.Errorf("got %s, %v", got, got.err)
	}
	if !strings.Contains(got.notes, "line 4 is taken for the header") {
		t.Errorf("the notes are %s", got.notes)
	}
}

func TestDatesMayCountFrom1904(t *testing.T) {
	content := workbookOf(t, [][]any{{"day"}, {0}}, func(book *excelize.File) {
		style, err := book.NewStyle(&excelize.Style{NumFmt: 14})
		must(t, err)
		must(t, book.SetCellStyle("Sheet1", "B3", "B3", style))
		must(t, book.SetWorkbookProps(&excelize.WorkbookPropsOptions{Date1904: new(true)}))
	})

	if got := readAll(t, content, firstSheet()); got.String() != `{"day":-24107}` {
		t.Errorf("got %s, %v", got, got.err)
	}
}

func TestThePartsOfAnArchiveAreRead(t *testing.T) {
	book := workbookOf(t, [][]any{{"id"}, {3}}, nil)
	table, want := randomParquet(t, rand.New(rand.NewPCG(1, 0)), 2)
	content := zipOf(t, "a.csv", "id\n1\n", `sub\b.json.gz`, compress(t, ".gz", `[{"id":2}]`), "c.xlsx", book, "d.parquet", table)

	parts, err := listParts(content, "all.zip")
	must(t, err)
	var got []string
	for _, p := range parts {
		o := named("all.zip")
		o.Part = p.Part
		got = append(got, fmt.Sprintf("%s %s %s", p.Member, p.Sheet, readAll(t, content, o)))
	}

	if !slices.Equal(got, []string{`a.csv  {"id":1}`, `sub/b.json.gz  {"id":2}`, `c.xlsx Sheet1 {"id":3}`, "d.parquet  " + want}) {
		t.Errorf("got %q", got)
	}
}

func TestBombsAreRefusedBeforeTheyAreUnpacked(t *testing.T) {
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for i := range 100 { // no single one is too large
		_, err := archive.CreateRaw(&zip.FileHeader{Name: fmt.Sprint(i, ".csv"), Method: zip.Deflate, UncompressedSize64: 10 << 20})
		must(t, err)
	}
	must(t, archive.Close())

	for _, name := range []string{"a.zip", "a.xlsx"} {
		if _, err := listParts(b.String(), name); !strings.Contains(fmt.Sprint(err), "file.max.expansion") {
			t.Errorf("%s gives %v", name, err)
		}
	}
}

func TestWhatIsWrongWithAWorkbookIsNamed(t *testing.T) {
	good := workbookOf(t, [][]any{{"id"}, {1}, {2}}, nil)
	o := firstSheet()
	o.MaxRecordBytes = 1024
	long := func(text string) string { return strings.Replace(text, "<v>2", "<v>"+strings.Repeat("2", 2<<20), 1) }
	cut := func(text string) string { return text[:strings.Index(text, `<row r="4"`)] }

	for content, want := range map[string]string{
		good[:len(good)/2]:          "still being written",
		"\xd0\xcf\x11\xe0 and more": "has a password",
		"id\n1\n":                   "neither a zip archive nor a workbook",
		zipOf(t, "a.txt", "x"):      "no Excel workbook",
		withSheetXML(t, good, cut):  "is damaged",
		withSheetXML(t, good, long): "record.max.bytes",
	} {
		if got := readAll(t, content, o); !strings.Contains(fmt.Sprint(got.err), want) {
			t.Errorf("got %.100s, %v; want %q", got, got.err, want)
		}
	}
}

func TestATextThatAWorkbookLacksIsNoEmptyCell(t *testing.T) {
	good := workbookOf(t, [][]any{{"id", "name"}, {1, "first"}, {2, "last"}}, nil)
	for name, damage := range map[string]func(string) string{
		"missing": func(text string) string { return text[:strings.LastIndex(text, "<si>")] + "</sst>" },
		"cut off": func(text string) string { return text[:strings.LastIndex(text, "ast")] },
	} {
		content := withXML(t, good, "xl/sharedStrings.xml", damage)

		if got := readAll(t, content, firstSheet()); !strings.Contains(fmt.Sprint(got.err), "is damaged") {
			t.Errorf("a text that is %s gives %s, %v", name, got, got.err)
		}
	}
}

// allocatedBy returns how many bytes a function allocates.
func allocatedBy(run func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestARowThatRepeatsALongTextIsRefusedBeforeItIsBuilt(t *testing.T) {
	content := workbookOf(t, [][]any{slices.Repeat([]any{"long"}, 100)}, nil)
	content = withXML(t, content, "xl/sharedStrings.xml", func(text string) string {
		return strings.Replace(text, "long", strings.Repeat("x", 4<<20), 1)
	})

	var err error
	allocated := allocatedBy(func() { err = readAll(t, content, firstSheet()).err })

	if !strings.Contains(fmt.Sprint(err), "record.max.bytes") || allocated > 200<<20 {
		t.Errorf("got %v after %d MiB", err, allocated>>20)
	}
}

func TestWhatFollowsTheRowsOfASheetMayBeLong(t *testing.T) {
	content := withSheetXML(t, workbookOf(t, [][]any{{"id"}, {1}}, nil), func(text string) string {
		merged := strings.Repeat(`<mergeCell ref="F1:G1"/>`, 100_000)
		return strings.Replace(text, "</sheetData>", "</sheetData><mergeCells>"+merged+"</mergeCells>", 1)
	})
	o := firstSheet()
	o.MaxRecordBytes = 1024

	if got := readAll(t, content, o); got.String() != `{"id":1}` {
		t.Errorf("got %s, %v", got, got.err)
	}
}

func TestDamagedSheetsAreReadOrRefused(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	good := workbookOf(t, [][]any{{"id", "day", "note"}, {1, time.Unix(1e9, 0).UTC(), "a"}, {2.5, nil, true}}, nil)
	for range testenv.Rounds(40, 3000) {
		var damaged []byte
		content := withSheetXML(t, good, func(text string) string {
			const characters = `019-."<>/AZrs`
			damaged = []byte(text)
			start := strings.Index(text, "<sheetData")
			damaged[start+random.IntN(len(text)-start)] = characters[random.IntN(len(characters))]
			return string(damaged)
		})

		if got := readAll(t, content, firstSheet()); got.err != nil && got.problem() < 0 {
			t.Fatalf("%s: %v", damaged, got.err)
		}
	}
}

func TestPlainElementsAgreeWithTheXMLDecoder(t *testing.T) {
	tokensOf := func(text []byte, unit string) (tokens []string, plain int) {
		r := newXMLReader(io.NopCloser(bytes.NewReader(text)), unit, readBytes)
		for {
			token, err := r.next()
			if err != nil {
				return append(tokens, err.Error()), plain
			}
			if plain += min(len(r.pending), 1); token.kind != xmlStart {
				token.attributes = nil
			}
			tokens = append(tokens, fmt.Sprintf("%d %q %q", token.kind, token.content, token.attributes))
		}
	}

	random, plainTokens := rand.New(rand.NewPCG(testenv.Seed(t), 0)), 0
	for range testenv.Rounds(2000, 200_000) {
		const row = "\n" + `<row r="2" x14:a="b"><c r="A2" /><x:c t="s"><v>1</v><t>é &lt;&#10;]] &amp;</t></x:c></row>`
		text := slices.Concat([]byte("<d><row/>"), mutate(random, row, "<>/=\"' :&;]!?1a\r\n\x00\xc3"), []byte(row+"</d>"))

		got, plain := tokensOf(text, "row")
		if want, _ := tokensOf(text, "none"); !slices.Equal(got, want) {
			t.Fatalf("%q has the tokens\n%q, want\n%q", text, got, want)
		}
		plainTokens += plain
	}

	if plainTokens == 0 {
		t.Error("no element was plain")
	}
}

func TestTextsAreJoinedAndUnescaped(t *testing.T) {
	const parts = `<r><rPr><b/></rPr><t>a_x000A_</t></r><r><t xml:space="preserve"> &lt;_x005F_x0041_</t></r><rPh><t>reading</t></rPh>`
	content := workbookOf(t, [][]any{{"shared", "inline"}, {"first", 7}}, nil)
	content = withXML(t, content, "xl/sharedStrings.xml", func(text string) string { return strings.Replace(text, "<t>first</t>", parts, 1) })
	content = withSheetXML(t, content, func(text string) string {
		return strings.Replace(text, `><v>7</v>`, ` t="inlineStr"><is>`+parts+`</is>`, 1)
	})

	got := readAll(t, content, firstSheet())

	if want := `{"shared":"a\n <_x0041_","inline":"a\n <_x0041_"}`; got.String() != want {
		t.Errorf("got %s, %v", got, got.err)
	}
}

func TestSharedStringsNeedNotFitIntoMemory(t *testing.T) {
	content := workbookOf(t, [][]any{{"v"}, {"last"}, {"v"}}, nil)
	const unused = sharedBytesInMemory>>20 + 1
	content = withXML(t, content, "xl/sharedStrings.xml", func(text string) string {
		return strings.Replace(text, "</si>", "</si>"+strings.Repeat("<si><t>"+strings.Repeat("x", 1<<20)+"</t></si>", unused), 1)
	})
	content = withSheetXML(t, content, func(text string) string { return strings.Replace(text, "<v>1<", fmt.Sprintf("<v>%d<", unused+1), 1) })

	if got := readAll(t, content, firstSheet()); got.String() != `{"v":"last"}`+"\n"+`{"v":"v"}` {
		t.Errorf("got %.100s, %v", got, got.err)
	}
}
