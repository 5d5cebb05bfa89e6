package values

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/internal/test/tier"
)

func compileSelector(pattern string) (func(string) bool, error) {
	compiled, err := regexp.Compile(pattern)
	return compiled.MatchString, err
}

func allModes(t testing.TB) map[string]Options {
	with := func(class string, settings map[string]string) Options {
		converter, err := NewConverter("io.debezium.connector.binlog.converters."+class, settings, compileSelector)
		must(t, err)
		return Options{Converters: []Converter{converter}}
	}
	selectors := map[string]string{"selector.boolean": "d.t.", "selector.real": "d.t.", "selector.string": "d.t."}

	return map[string]Options{
		"default":      {},
		"int8":         {TinyintAsInt8: true},
		"precise":      {BigintUnsigned: "precise"},
		"double":       {Decimal: "double"},
		"string":       {Decimal: "string"},
		"adjust":       {AdjustYears: true},
		"connect":      {TimePrecision: "connect"},
		"microseconds": {TimePrecision: "microseconds"},
		"nanoseconds":  {TimePrecision: "nanoseconds"},
		"isostring":    {TimePrecision: "isostring"},
		"structured":   {TimePrecision: "structured"},
		"base64":       {Binary: "base64"},
		"url":          {Binary: "base64-url-safe"},
		"hex":          {Binary: "hex"},
		"flags":        with("TinyIntOneToBooleanConverter", nil),
		"jdbc":         with("JdbcSinkDataTypesConverter", selectors),
		"fallback":     with("ZeroDateFallbackConverter", map[string]string{"fallback.date": "1970-01-02"}),
	}
}

// example is a line of testdata/types.txt.
type example struct {
	sql  string
	want map[string]string // by mode
}

type typeCase struct {
	example
	values, defaults []example
}

var exceptVersions = regexp.MustCompile(`^ +except ([\d.,]+):`)

// readTypeCases returns the cases for a version of the server, such as 8.0.33.
func readTypeCases(t *testing.T, version string) []*typeCase {
	file, err := os.ReadFile("testdata/types.txt")
	must(t, err)

	var cases []*typeCase
	for line := range strings.Lines(string(file)) {
		if match := exceptVersions.FindStringSubmatch(line); match != nil {
			if slices.ContainsFunc(strings.Split(match[1], ","), func(v string) bool { return strings.HasPrefix(version, v+".") }) {
				continue
			}
			line = line[len(match[0]):]
		}

		switch {
		case line[0] == '#', line[0] == '\n':
		case line[0] == ' ':
			cases[len(cases)-1].add(parseExample(line))
		default:
			cases = append(cases, &typeCase{example: parseExample(line)})
		}
	}
	return cases
}

func parseExample(line string) example {
	sql, wants, _ := strings.Cut(strings.TrimSpace(line), " =>")
	e := example{sql, map[string]string{}}
	for want := range strings.SplitSeq("default:"+wants, " | ") {
		mode, value, _ := strings.Cut(want, ":")
		e.want[mode] = strings.TrimSpace(value)
	}
	return e
}

func (c *typeCase) add(e example) {
	switch keyword, rest, _ := strings.Cut(e.sql, " "); keyword {
	case "random":
		for _, sql := range randomExpressions(rest) {
			c.values = append(c.values, example{sql: sql})
		}
	case "default":
		e.sql = rest
		c.values, c.defaults = append(c.values, e), append(c.defaults, e)
	default:
		c.values = append(c.values, e)
	}
}

// randomExpressions returns copies of a template in which each ? is a random number. The seed is fixed.
func randomExpressions(template string) []string {
	count := 40
	if tier.IsLong() {
		count = 1000
	}

	random := rand.New(rand.NewPCG(1, 2))
	expressions := slices.Repeat([]string{template}, count)
	for i := range expressions {
		for range strings.Count(template, "?") {
			expressions[i] = strings.Replace(expressions[i], "?", fmt.Sprint(random.Uint64()), 1)
		}
	}
	return expressions
}

func TestEveryTypeIsTheSameInSnapshotAndLog(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	forEachFlavor(t, func(t *testing.T, flavor mysqltest.Flavor) {
		version := mysqltest.SharedServer(t, flavor).Session(t).Query("SELECT VERSION()")[0][0]
		for _, c := range readTypeCases(t, version) {
			c.sql = strings.TrimPrefix(c.sql, string(flavor)+": ")
			if !strings.Contains(c.sql, ": ") {
				t.Run(c.sql, func(t *testing.T) { c.run(t, flavor) })
			}
		}
	})
}

func (c *typeCase) run(t *testing.T, flavor mysqltest.Flavor) {
	body := "(v " + c.sql + ", id INT PRIMARY KEY"
	for i, e := range c.defaults {
		body += fmt.Sprintf(", d%d %s DEFAULT %s", i, c.sql, e.sql)
	}
	body += ") CHARSET utf8mb4"
	f := newFixture(t, flavor, body)

	if f.definition.Columns[0].IsNullable {
		c.add(parseExample("NULL => null"))
	}
	var rows []string
	for i, e := range c.values {
		rows = append(rows, fmt.Sprintf("(%s, %d)", e.sql, i))
	}
	events := f.record("INSERT IGNORE INTO t (v, id) VALUES " + strings.Join(rows, ", "))

	for mode, options := range allModes(t) {
		c.check(t, mode, showSchema(f.table(options, 0).Schemas()[0]))
		for i, got := range f.compareSnapshotAndLog(options, events, 0) {
			c.values[i].check(t, mode, got)
		}
		c.checkDefaults(f, mode, options, body)
	}
	f.compareSnapshotAndLog(Options{}, events, 1) // skips the column
}

func (e example) check(t testing.TB, mode, got string) {
	if want, ok := e.want[mode]; ok && got != want {
		t.Errorf("%s in mode %s: got %q, want %q", e.sql, mode, got, want)
	}
}

// checkDefaults checks the defaults as the user wrote them, and as the server shows them.
func (c *typeCase) checkDefaults(f *fixture, mode string, options Options, body string) {
	asWritten := *f
	asWritten.definition = f.parse("CREATE TABLE t " + body)
	written, shown := asWritten.table(options).Schemas()[2:], f.table(options).Schemas()[2:]

	for i, e := range c.defaults {
		if !written[i].Equal(shown[i]) {
			f.t.Errorf("DEFAULT %s in mode %s: %v as written, %v as shown",
				e.sql, mode, written[i].Default(), shown[i].Default())
		}

		want, ok := e.want[mode]
		got := showValue(f.t, connectapi.NewValue(shown[i], shown[i].EncodedDefault()))
		if ok && mode != "structured" && got != strings.TrimRight(want, "!") {
			f.t.Errorf("DEFAULT %s in mode %s: got %q, want %q", e.sql, mode, got, want)
		}
	}
}

// compareSnapshotAndLog checks that the table's rows are those that events inserted, and returns them as text.
func (f *fixture) compareSnapshotAndLog(options Options, events []rowsEvent, selected ...int) []string {
	marks := ""
	options.OnNotice = func(string, string) error {
		marks += "!"
		return nil
	}
	options.OnFailure = func(string, error) error {
		marks += "!!"
		return nil
	}
	table := f.table(options, selected...)

	var shown []string
	var encoded [][]byte
	collect := func(row *sourcedb.Row) error {
		shown, marks = append(shown, showRow(f.t, table, row)+marks), ""
		encoded = append(encoded, slices.Clone(row.Data))
		return nil
	}
	must(f.t, table.Select(f.conn, "SELECT "+table.SelectList()+" FROM t ORDER BY id", collect))
	count := len(shown)
	must(f.t, replay(table, events, func(_, after *sourcedb.Row) error { return collect(after) }))

	if count == 0 || len(shown) != 2*count {
		f.t.Fatalf("the snapshot has %d rows, the log has %d", count, len(shown)-count)
	}
	for i := range count {
		if !bytes.Equal(encoded[i], encoded[count+i]) || shown[i] != shown[count+i] {
			f.t.Fatalf("row %d:\nsnapshot %.600q\nlog      %.600q", i, shown[i], shown[count+i])
		}
	}
	return shown[:count]
}

func showSchema(s *connectapi.Schema) string {
	var parameters []string
	for _, p := range s.Parameters() {
		parameters = append(parameters, p.Key+"="+p.Value)
	}
	slices.Sort(parameters)

	words := strings.Fields(strings.ToLower(s.Type().String()) + " " + s.Name()[strings.LastIndex(s.Name(), ".")+1:])
	return strings.Join(append(words, parameters...), " ")
}

func TestTemporalTypesAreReadInEveryPrecisionAndFormat(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	body, row := "(id SERIAL", "(NULL"
	for digits := range maxTimeDigits + 1 {
		body += strings.ReplaceAll(", a# TIME(#), b# DATETIME(#), c# TIMESTAMP(#) NULL", "#", fmt.Sprint(digits))
		row += `, SEC_TO_TIME(CAST(? AS SIGNED) % 3020399000000 * 0.000001),
			'1000-01-01' + INTERVAL ? >> 7 MICROSECOND, FROM_UNIXTIME((? >> 14) * 0.000001)`
	}
	rows := append(randomExpressions(row+")"), "(NULL"+strings.Repeat(", 0, 0, 0", maxTimeDigits+1)+")")

	test := func(t *testing.T, flavor mysqltest.Flavor) {
		f := newFixture(t, flavor, body+")")
		events := f.record("INSERT INTO t VALUES " + strings.Join(rows, ", "))
		for _, options := range allModes(t) {
			f.compareSnapshotAndLog(options, events)
		}
	}

	forEachFlavor(t, test)
	t.Run("old formats", func(t *testing.T) {
		setGlobal(t, mysqltest.MariaDB, "mysql56_temporal_format", "OFF")
		test(t, mysqltest.MariaDB)
	})
}

func setGlobal(t *testing.T, flavor mysqltest.Flavor, name, value string) {
	session := mysqltest.SharedServer(t, flavor).Session(t)
	session.Exec("SET @saved = @@global."+name, "SET GLOBAL "+name+" = "+value)
	t.Cleanup(func() { session.Exec("SET GLOBAL " + name + " = @saved") })
}

func TestDefaultsThatTheServerShowsInexactlyGiveOneSchema(t *testing.T) {
	const body = `(a FLOAT DEFAULT 1.1234567, b VARBINARY(4) DEFAULT 0xff00, c VARCHAR(4) DEFAULT 'a🚀',
		d VARBINARY(4) DEFAULT '🚀', e DATETIME NOT NULL DEFAULT NOW(), f INT DEFAULT (1 + 2)) CHARSET utf8mb4`

	forEachFlavor(t, func(t *testing.T, flavor mysqltest.Flavor) {
		f := newFixture(t, flavor, body)
		shown := f.table(Options{}).Schemas()

		f.definition = f.parse("CREATE TABLE t " + body)

		for i, written := range f.table(Options{}).Schemas() {
			if !written.Equal(shown[i]) {
				t.Errorf("column %d: %v as written, %v as shown", i, written.Default(), shown[i].Default())
			}
		}
	})
}

func TestUnknownTypeIsAnErrorOnlyIfSelected(t *testing.T) {
	definition := &schema.Table{Columns: []schema.Column{{Type: "int", Comment: "doc"}, {Name: "odd", Type: "xml"}}}

	table, err := NewTable(definition, []int{0}, &Options{IncludeComments: true})
	must(t, err)
	_, err = NewTable(definition, []int{0, 1}, &Options{})

	expect(t, []string{table.Schemas()[0].Doc()}, "doc")
	if err == nil || !strings.Contains(err.Error(), "odd: type xml") {
		t.Errorf("got %v, want an error with column and type", err)
	}
}

func TestConverterErrorsNameWhatIsWrong(t *testing.T) {
	for class, key := range map[string]string{
		"com.example.Custom":           "com.example.Custom",
		"TinyIntOneToBooleanConverter": "selector",
		"JdbcSinkDataTypesConverter":   "treat.real.as.double",
		"ZeroDateFallbackConverter":    "fallback.timestamp",
	} {
		_, err := NewConverter(class, map[string]string{key: "("}, compileSelector)

		if err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: got %v, want an error about %s", class, err, key)
		}
	}
}
