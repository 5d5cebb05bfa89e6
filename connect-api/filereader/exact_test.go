package filereader

import (
	"fmt"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// expectRows checks the rows of a file, which want has with spaces between them.
func expectRows(t *testing.T, content string, o Options, want string) {
	t.Helper()
	got := readAll(t, content, o)
	if strings.Join(got.rows, " ") != want || got.err != nil {
		t.Errorf("%.200q gives %q, %v; want %q", content, got.rows, got.err, want)
	}
}

// expectRefusal checks that a file, or one of its rows, is refused with a message.
func expectRefusal(t *testing.T, content string, o Options, message string) {
	t.Helper()
	if got := readAll(t, content, o); !strings.Contains(fmt.Sprint(got, got.err), message) {
		t.Errorf("%.200q gives %q, %v; want an error with %q", content, got.rows, got.err, message)
	}
}

func TestAColumnIsAFloatOnlyIfAFloatHoldsAllItsNumbers(t *testing.T) {
	for cells, want := range map[string]string{
		"1234567890.123456789 1e-07":                          `"1234567890.123456789" "1e-07"`,
		"1e-07 1234567890.123456789":                          `"1e-07" "1234567890.123456789"`,
		"1.2345678901234567891e+05":                           `"1.2345678901234567891e+05"`,
		"9007199254740993 1.5e+05":                            `"9007199254740993" "1.5e+05"`,
		"1.5 1e-400":                                          `"1.5" "1e-400"`,
		"1.5 1e+400":                                          `"1.5" "1e+400"`,
		"0.30000000000000004 1.5e+05":                         "0.30000000000000004 150000.0",
		strings.Repeat("0.30000000000000004 ", 300) + "2e+00": strings.Repeat("0.30000000000000004 ", 300) + "2.0",

		// The pass has a shortcut for short numbers after its first rows.
		strings.Repeat("9007199254740992 ", 300) + "9007199254740993 2e+00": strings.Repeat(`"9007199254740992" `, 300) +
			`"9007199254740993" "2e+00"`,
	} {
		asObjects := func(values string) string { return `{"v":` + strings.ReplaceAll(values, " ", `} {"v":`) + "}" }
		lines := named("a.jsonl")
		lines.NeedsColumns = true

		expectRows(t, "v\n"+strings.ReplaceAll(cells, " ", "\n"), named("a.csv"), asObjects(want))
		expectRows(t, strings.ReplaceAll(asObjects(cells), " ", "\n"), lines, asObjects(want))
	}
}

func TestCellsKeepTheirLineEndsAndEmptyTexts(t *testing.T) {
	const content = "id,address,nick\r\n1,\"a\r\nb\",\"\"\r\n2,\"c\rd\",\r\n"
	allNull := named("a.csv")
	allNull.Nulls = "BOTH"

	expectRows(t, content, named("a.csv"), `{"id":1,"address":"a\r\nb","nick":""} {"id":2,"address":"c\rd","nick":null}`)
	expectRows(t, content, allNull, `{"id":1,"address":"a\r\nb","nick":null} {"id":2,"address":"c\rd","nick":null}`)
	expectRows(t, `"a","b"`+"\n"+`"x",""`, named("a.csv"), `{"a":"x","b":null}`)
	expectRows(t, "a,b\r\"x\ry\",z\r", named("a.csv"), `{"a":"x\ry","b":"z"}`)
}

func TestOnlyBareRowsAreEmptyRowsOrHeaders(t *testing.T) {
	const content = "a,b\n,\n\n\"a\",\"b\"\na,b\n\"\",\"\"\n ,\n"
	const data = `{"a":"a","b":"b"} {"a":"","b":""} {"a":" ","b":null}`
	keeping := named("a.csv")
	keeping.KeepsRowsOfNulls = true

	expectRows(t, content, named("a.csv"), data)
	expectRows(t, content, keeping, `{"a":null,"b":null} `+data)
	expectRows(t, "a,\"b,c\"\nx,y\na,\"b,c\"\n\"a\",\"b,c\"\n", named("a.csv"), `{"a":"x","b,c":"y"} {"a":"a","b,c":"b,c"}`)
}

func TestNoEncodingIsGuessed(t *testing.T) {
	unmarked := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	for name, text := range map[string]string{"a.csv": "v\nŁódź\n", "a.jsonl": `{"v":"Łódź"}`, "a.json": `[{"v":"Łódź"}]`} {
		for charset, content := range map[string]string{"windows-1250": encode(charmap.Windows1250, text), "UTF-16LE": encode(unmarked, text)} {
			o := named(name)
			expectRefusal(t, content, o, "file.charset")

			o.Charset = charset
			expectRows(t, content, o, `{"v":"Łódź"}`)
		}
	}
}

func TestBytesThatANamedEncodingLacksAreNotReplaced(t *testing.T) {
	o := named("a.csv")
	o.Charset = "Shift_JIS"

	expectRefusal(t, "v\nx\nM\xfcller\n", o, "line 3: the text is not valid")
	expectRefusal(t, "\xff\xfev\x00\n\x00\x00\xd8x\x00", named("a.csv"), "line 2: the text is not valid")
	expectRows(t, "\xff\xfev\x00\n\x00\xfd\xff", named("a.csv"), "{\"v\":\"\uFFFD\"}")
}

func TestATypeIsNotGuessedIfItWouldChangeACell(t *testing.T) {
	for _, c := range []struct{ cells, want string }{
		{"1 NA", `"1" "NA"`},
		{"true n/a", `"true" "n/a"`},
		{"2024-01-31 #N/A", `"2024-01-31" "#N/A"`},
		{"1.1 1.10", `"1.1" "1.10"`},
		{strings.Repeat("1.25 1.5 ", 150) + "1.50", strings.Repeat(`"1.25" "1.5" `, 150) + `"1.50"`},
		{strings.Repeat("1.50 ", 300) + "1.5", strings.Repeat(`"1.50" `, 300) + `"1.5"`},
		{"2024-01-01T10:00:00.123456789Z", `"2024-01-01T10:00:00.123456789Z"`},
		{"1 NULL", "1 null"},
		{"9.50 10 0.25", "9.50 10.00 0.25"},
		{"9.5 10.25", "9.50 10.25"},
	} {
		expectRows(t, "v\n"+strings.ReplaceAll(c.cells, " ", "\n"), named("a.csv"), `{"v":`+strings.ReplaceAll(c.want, " ", `} {"v":`)+"}")
	}

	o := named("a.csv")
	o.NullText, o.DecimalMark = "NA", "point"
	expectRows(t, "v\n1.1\nNA\n1.10\n", o, `{"v":1.10} {"v":null} {"v":1.10}`)
}

func TestAGuessedTitleCostsNoHeaderAndNoRow(t *testing.T) {
	for _, c := range []struct{ content, want string }{
		{"tags\nred;blue\ngreen;grey\n", `{"tags":"red;blue"} {"tags":"green;grey"}`},
		{"path\n\na|b\nc|d\n", `{"path":"a|b"} {"path":"c|d"}`},
		{"name,,\nAnn,Rome,vip\nBo,Oslo,7\nCy,Bern,new\n", `{"name":"Ann","column_2":"Rome","column_3":"vip"} ` +
			`{"name":"Bo","column_2":"Oslo","column_3":"7"} {"name":"Cy","column_2":"Bern","column_3":"new"}`},
		{",a,b\n,,\nx,y,z\nu,v,w\n", `{"column_1":"x","a":"y","b":"z"} {"column_1":"u","a":"v","b":"w"}`},
	} {
		o := named("a.csv")
		expectRefusal(t, c.content, o, "csv.find.title=false")

		o.HasNoTitle = true
		expectRows(t, c.content, o, c.want)
	}

	expectRefusal(t, "id,name\n1,Ann\n\nid,city,n\n1,Rome,5\n", named("a.csv"), "csv.skip.lines to 3")
	expectRows(t, "Orders\nid;name\n1;Ann\n", named("a.csv"), `{"id":1,"name":"Ann"}`)
	expectRows(t, "People\n\nname,city\nAnn,Rome\nBo,Oslo\n", named("a.csv"), `{"name":"Ann","city":"Rome"} {"name":"Bo","city":"Oslo"}`)
}

func TestADoubtfulHeaderIsRefused(t *testing.T) {
	expectRefusal(t, "Ann,ann@example.org\nBo,bo@example.org\n", named("a.csv"), "looks like data")
	expectRefusal(t, "Report,March\nid,name\n1,Ann\n2,Bo\n", named("a.csv"), "csv.skip.lines to 1")
}

func TestARowOfTotalsIsRefusedUnlessItIsWanted(t *testing.T) {
	const content = "name,n\nAnn,2\nTotal,2\n"
	keeping := named("a.csv")
	keeping.KeepsFooter = true

	expectRefusal(t, content, named("a.csv"), "csv.keep.footer")
	expectRows(t, content, keeping, `{"name":"Ann","n":2} {"name":"Total","n":2}`)
	expectRows(t, "company\nShell\nTotal\n", named("a.csv"), `{"company":"Shell"} {"company":"Total"}`)
}

func TestEscapedCharactersOfAWorkbookArrive(t *testing.T) {
	content := withXML(t, workbookOf(t, [][]any{{"mood"}, {"smile"}}, nil), "xl/sharedStrings.xml", func(text string) string {
		return strings.Replace(text, "smile", "_xD83D__xDE00__x000D_\n_xD83D_", 1)
	})

	expectRows(t, content, firstSheet(), `{"mood":"😀\r\n_xD83D_"}`)
}

func TestTimesOfAWorkbookKeepTheirMicroseconds(t *testing.T) {
	for _, c := range []struct{ stored, format, want string }{
		{"45293.416668095546", "yyyy-mm-dd hh:mm", "1704189600123455"},
		{"45293.416666666664", "yyyy-mm-dd hh:mm", "1704189600000000"},
		{"45293.4166666667", "yyyy-mm-dd hh:mm", "1704189600000000"}, // with the 15 digits of LibreOffice
		{"0.50000142888888889", "hh:mm", `"12:00:00.123456"`},
	} {
		content := workbookOf(t, [][]any{{"v"}}, func(book *excelize.File) {
			style, err := book.NewStyle(&excelize.Style{CustomNumFmt: &c.format})
			must(t, err)
			must(t, book.SetCellDefault("Sheet1", "B3", c.stored))
			must(t, book.SetCellStyle("Sheet1", "B3", "B3", style))
		})

		expectRows(t, content, firstSheet(), `{"v":`+c.want+`}`)
	}
}

func TestAFormulaWithoutAResultIsRefused(t *testing.T) {
	content := workbookOf(t, [][]any{{"id", "twice"}, {1}}, func(book *excelize.File) { must(t, book.SetCellFormula("Sheet1", "C3", "B3*2")) })
	changed := func(old, with string) string {
		return withSheetXML(t, content, func(text string) string { return strings.Replace(text, old, with, 1) })
	}

	expectRefusal(t, content, firstSheet(), "that in C3 have no stored result")
	expectRefusal(t, changed(` t="str"`, ""), firstSheet(), "that in C3 have no stored result")
	expectRows(t, changed("</f>", "</f><v></v>"), firstSheet(), `{"id":1,"twice":null}`)
}
