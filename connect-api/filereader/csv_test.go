package filereader

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func encode(e encoding.Encoding, text string) string {
	encoded, _ := e.NewEncoder().String(text)
	return encoded
}

func TestCSVAsPeopleSaveItGivesTheSameRows(t *testing.T) {
	const (
		clean = "code,name,price,day\n007,Müller,1234.50,2024-01-02\n120,\"Noël, Zoë\",-7.25,2024-03-25\n"
		want  = `{"code":"007","name":"Müller","price":1234.50,"day":19724}` + "\n" +
			`{"code":"120","name":"Noël, Zoë","price":-7.25,"day":19807}`
		german = "code;name;price;day\n007;Müller;1.234,50;02.01.2024\n120;Noël, Zoë;-7,25;25.03.2024\n"
	)
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(clean) }
	days := func(first, second string) string { return with("2024-01-02", first, "2024-03-25", second) }

	for name, content := range map[string]string{
		"clean":            clean,
		"decimal commas":   german,
		"groups by spaces": strings.Replace(german, "1.234", "1\u00a0234", 1),
		"tabs":             strings.ReplaceAll(german, ";", "\t"),
		"bars":             strings.ReplaceAll(german, ";", "|"),
		"Excel's hint":     "sep=;\r\n" + german,
		"thousands":        with("1234.50", `"1,234.50"`),
		"CRLF":             with("\n", "\r\n"),
		"CR":               with("\n", "\r"),
		"no last line end": strings.TrimSpace(clean),
		"BOM":              "\uFEFF" + clean,
		"UTF-16LE":         encode(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), clean),
		"UTF-16BE":         encode(unicode.UTF16(unicode.BigEndian, unicode.UseBOM), clean),
		"title":            "Orders\nExported on 2024-04-01, by Ann\n\n" + clean,
		"padded title":     "Orders;;;\n;;;\n" + german,
		"bank's summary":   "Account:;DE12;\n\nFrom:;01.01.2024;\nTo:;31.03.2024;\nSum:;1,00;\n\n" + german,
		"empty rows":       with("\n", "\n\n,,,\n"),
		"trailing comma":   with("\n", ",\n"),
		"spaces":           with(", Zoë", ", Zoë", ",", ", "),
		"joined files":     with("\n120", "\ncode,name,price,day\n120"),
		"day first":        days("02/01/2024", "25/03/2024"),
		"month first":      days("1/2/2024", "3/25/2024"),
		"year first":       days("2024/1/2", "2024.03.25"),
		"names of months":  days("02-Jan-2024", `"March 25, 2024"`),
	} {
		got := readAll(t, content, named("a.csv"))

		if got.String() != want || got.err != nil {
			t.Errorf("%s gives\n%s\n%v", name, got, got.err)
		}
		checkResumes(t, content, named("a.csv"), got)
	}
}

func TestWhatCSVLeavesOpenIsNamed(t *testing.T) {
	for _, c := range []struct {
		content, message string
		answer           Config
		want             string
	}{
		{"d\n01/02/2024\n", `line 2: 01/02/2024 in column "d" may have the day`, Config{DateOrder: "month-first"}, `{"d":19724}`},
		{"d\n01.02.2024\n", "csv.date.order", Config{DateOrder: "day-first"}, `{"d":19754}`},
		{"lat;price\n52.520;1,50\n", "fraction or thousands", Config{DecimalMark: "point"}, `{"lat":52.520,"price":"1,50"}`},
		{"n,price\n\"1,234\",1.50\n", "fraction or thousands", Config{DecimalMark: "point"}, `{"n":1234,"price":1.50}`},
		{"a,ids\nx,\"1,2\"\n", "lists such as 1,2", Config{DecimalMark: "point"}, `{"a":"x","ids":"1,2"}`},
		{"a;n\nx;1.234\n", "csv.decimal.separator", Config{DecimalMark: "comma"}, `{"a":"x","n":1234}`},
		{"a,n\nx,\"1,234\"\n", "csv.decimal.separator", Config{DecimalMark: "point"}, `{"a":"x","n":1234}`},
		{"a,b;c\nx,y;z\n", "csv.separator.char", Config{Separator: ";"}, `{"a,b":"x,y","c":"z"}`},
		{"Name, Vorname;Betrag, EUR\nMeier, Bo;2,75\n", "csv.separator.char", Config{Separator: ";"}, `{"Name, Vorname":"Meier, Bo","Betrag, EUR":2.75}`},
		{"name,,\nAnn,Rome,vip\n", "unnamed columns", Config{HasHeader: "true"}, `{"name":"Ann","column_2":"Rome","column_3":"vip"}`},
		{"1,Ann\n", "csv.first.row.as.header", Config{HasHeader: "false"}, `{"column_1":1,"column_2":"Ann"}`},
		{"n\n1,5\n2,5\n", "may be a title", Config{Separator: "59"}, "{\"n\":1.5}\n{\"n\":2.5}"},
		{encode(charmap.Windows1251, "Город\nx\n"), "file.charset", Config{Charset: "windows-1251"}, `{"Город":"x"}`},
		{encode(charmap.Windows1251, "a\nМосква\n"), "file.charset", Config{Charset: "windows-1251"}, `{"a":"Москва"}`},
	} {
		o := named("a.csv")
		if got := readAll(t, c.content, o); !strings.Contains(fmt.Sprint(got, got.err), c.message) {
			t.Errorf("%q gives %s, %v; want %q", c.content, got, got.err, c.message)
		}

		o.Config, o.InfersTypes = c.answer, true
		if got := readAll(t, c.content, o); got.String() != c.want {
			t.Errorf("%q with %+v gives %s, %v", c.content, c.answer, got, got.err)
		}
	}
}

func TestTypesOfColumns(t *testing.T) {
	for _, c := range []struct{ cells, want, note string }{
		{"1.234 2.5", "1.234 2.500", ""},
		{"1.234", "1.234", ""},
		{"1 007", `"1" "007"`, ""},
		{"+4930123", `"+4930123"`, ""},
		{"12E3", `"12E3"`, ""},
		{"1.200E+03", "1200.0", ""},
		{"12345678901234567890", `"12345678901234567890"`, ""},
		{"123456789012345678.123 -0.5", "123456789012345678.123 -0.500", ""},
		{"192.168.100.200", `"192.168.100.200"`, "groups of digits"},
		{"1 NULL", "1 null", "read as null"},
		{"1 n/a", `"1" "n/a"`, "csv.null.text"},
		{"NA", `"NA"`, ""},
		{"TRUE false", "true false", ""},
		{"1 2 #DIV/0!", `"1" "2" "#DIV/0!"`, "line 4"},
		{"2023-02-31", `"2023-02-31"`, "line 2"},
		{"25/03/24", `"25/03/24"`, "century"},
		{"25/03/2024 03/25/2024", `"25/03/2024" "03/25/2024"`, "some the month"},
		{"1970-01-02 1970-01-01T00:00:01.5", "86400000000 1500000", ""},
		{"2024-01-01T01:30+02:00", `"2023-12-31T23:30:00Z"`, ""},
	} {
		got := readAll(t, "v\n"+strings.ReplaceAll(c.cells, " ", "\n"), named("a.csv"))

		values := strings.NewReplacer(`{"v":`, "", "}", "", "\n", " ").Replace(got.String())
		if values != c.want || !strings.Contains(got.notes, c.note) || c.note == "" && got.notes != "" {
			t.Errorf("%s gives %s, %v, with the notes %q", c.cells, values, got.err, got.notes)
		}
	}
}

func TestListsBesideDecimalPointsStayText(t *testing.T) {
	got := readAll(t, "ids,price\n\"1,2\",9.50\n", named("a.csv"))

	if want := `{"ids":"1,2","price":9.50}`; got.String() != want {
		t.Errorf("got %s, %v", got, got.err)
	}
}

func TestBrokenRowLeavesTheOthersAlone(t *testing.T) {
	const content = "a,b\n1,x\n2\n3,x,y\n4,\"open\n5,5\" disk\n6,\"z\"\n"

	got := readAll(t, content, named("a.csv"))

	for i, want := range []string{`"a":1`, "line 3: the row has 1", "line 4: the row has 3", "line 5: text follows", `5\" disk`, `"z"`} {
		if i >= len(got.rows) || !strings.Contains(got.rows[i], want) {
			t.Fatalf("row %d lacks %q:\n%s\n%v", i+1, want, got, got.err)
		}
	}
	checkResumes(t, content, named("a.csv"), got)
}

func TestHalfWrittenCSVGivesNoRows(t *testing.T) {
	for _, content := range []string{"a,b\n1,x\n2", "a,b\n1,x\n2,\"y\n", "\n"} {
		if got := readAll(t, content, named("a.csv")); got.problem() != Incomplete || len(got.rows) > 0 {
			t.Errorf("%q gives %s, %v", content, got, got.err)
		}
	}
}

func TestGivenSchemaDecidesTheTypes(t *testing.T) {
	o := named("a.csv")
	o.Schema = connectapi.NewStruct("").
		Field("n", connectapi.Int8Schema).
		Field("price", connectapi.OptionalFloat64Schema).
		Field("at", timestampSchema).
		MustBuild()

	got := readAll(t, "at;N;price\n1/1/1970 12:00:01 AM;007;bad\n1/1/1970 1:00 PM;007;1,5\n;300;\n;;\n;;1\n", o)

	want := []string{`"price" does not fit`, `{"n":7,"price":1.5,"at":46800000}`, `"n" does not fit`, `"n" has no value`}
	for i := range want {
		if len(got.rows) != len(want) || !strings.Contains(got.rows[i], want[i]) {
			t.Fatalf("got\n%s\n%v", got, got.err)
		}
	}
}

func TestRandomTablesAreReadAsTheyWereWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }

	for range testenv.Rounds(100, 5000) {
		var content strings.Builder
		content.WriteString(pick("", "\uFEFF", "A title\n\n"))
		w := csv.NewWriter(&content)
		w.Comma, w.UseCRLF = rune(pick(",", ";", "\t", "|")[0]), random.IntN(2) == 0
		mark, dates := pick(".", ","), pick("2006-01-02", "02.01.2006", "1/2/2006", "2/1/2006", "2 Jan 2006", "January 2, 2006")
		must(t, w.Write([]string{"text", "cents", "day"}))

		var want []string
		for i := range 1 + random.IntN(20) {
			text := "x"
			for range random.IntN(6) {
				text += pick(",", ";", "\t", "|", `"`, "\n", " ", "é", "语", `\`, "1")
			}
			number := fmt.Sprintf("%s%d.%02d", pick("", "-"), 1+random.Int64N(1<<random.IntN(50)), random.IntN(100))
			day := 19807 + i*(random.IntN(2000)-1000) // the first shows the order

			must(t, w.Write([]string{text, strings.Replace(number, ".", mark, 1), time.Unix(int64(day)*86400, 0).UTC().Format(dates)}))
			if w.UseCRLF { // also within cells
				text = strings.ReplaceAll(text, "\n", "\r\n")
			}
			quoted, _ := json.Marshal(text)
			want = append(want, fmt.Sprintf(`{"text":%s,"cents":%s,"day":%d}`, quoted, number, day))
		}
		w.Flush()

		o := named("a.csv")
		if w.Comma == ',' && mark == "," { // such cells may be lists
			o.DecimalMark = "comma"
		}
		got := readAll(t, content.String(), o)
		if got.String() != strings.Join(want, "\n") {
			t.Fatalf("%q gives\n%s\n%v, want\n%s", content.String(), got, got.err, strings.Join(want, "\n"))
		}
		checkResumes(t, content.String(), o, got)
	}
}

func TestRandomTextIsReadOrRefused(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	parts := []string{",", ";", `"`, "\n", "\n", "\r", " ", "a", "1", "0", ".", "-", "2024-01-02", "1e+999", "\xe9", "{", "}", `"a":`, "Jan"}

	for range testenv.Rounds(1500, 100_000) {
		content := []string{"", "a,b\n", "{\"a\":1}\n"}[random.IntN(3)]
		for range random.IntN(25) {
			content += parts[random.IntN(len(parts))]
		}

		for _, format := range []string{CSV, JSONLines, Lines} {
			o := Options{Config: Config{Format: format, InfersTypes: true}, NeedsColumns: true}
			if got := readAll(t, content, o); got.err == nil {
				checkResumes(t, content, o, got)
			} else if got.problem() < 0 {
				t.Fatalf("%q as %s: %v", content, format, got.err)
			}
		}
	}
}

func TestGuessesThatCanChangeValuesAreWarnings(t *testing.T) {
	for _, c := range []struct {
		content, warning string
		answer           Config
		want             string
	}{
		{"kg;price\n2,125;1,50\n", `column "kg" may have fractions`, Config{DecimalMark: "comma"}, `{"kg":2.125,"price":1.50}`},
		{"a\tb\n\"x\t1\ny\"\t2\n", "lines 2 to 3 are read as one row", Config{Quote: "0"}, `{"a":"\"x","b":1} {"a":"y\"","b":2}`},
		{"a,b\r\n\"x,1\r\ny\",2\r\n", "lines 2 to 3 are read as one row", Config{Quote: "0"}, `{"a":"\"x","b":1} {"a":"y\"","b":2}`},
		{"Report,March\nid,name\n1,Ann\n", "csv.skip.lines to 1", Config{SkipLines: 1}, `{"id":1,"name":"Ann"}`},
		{"part,mass\n,kg\nnut,2\n", "looks like a header too", Config{HasHeader: "true"}, `{"part":null,"mass":"kg"} {"part":"nut","mass":"2"}`},
	} {
		o := named("a.csv")
		if got := readAll(t, c.content, o); !strings.Contains(got.notes, c.warning) || !strings.Contains(got.notes, "true}") {
			t.Errorf("%q has the notes %s, want the warning %q", c.content, got.notes, c.warning)
		}

		o.Config, o.InfersTypes = c.answer, true
		if got := readAll(t, c.content, o); strings.Join(got.rows, " ") != c.want || strings.Contains(got.notes, "true}") {
			t.Errorf("%q with %+v gives %s, %v and the notes %s", c.content, c.answer, got, got.err, got.notes)
		}
	}

	for _, content := range []string{"n,price\n1.234,1.50\n", "a,b\n\"x\ny\",2\n", "a,b\nx,\ny,1\n"} {
		if got := readAll(t, content, named("a.csv")); got.notes != "" {
			t.Errorf("%q has the notes %s", content, got.notes)
		}
	}
}
