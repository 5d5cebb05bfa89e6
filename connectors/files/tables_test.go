package files

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/xuri/excelize/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// tableSource runs the source of a pipeline in this process, and keeps its offset, its stored tables and what it reports.
type tableSource struct {
	*fakeWorker
	place  *place
	stored [][2]string // the keys and values in its topic of tables
	runs   int

	inserts       int          // in the last run
	beforeInserts *tableSource // what was stored when its first insert was sent

	mu     sync.Mutex
	log    bytes.Buffer
	report connectapi.StatusReport
}

func newTableSource(t *testing.T, files ...string) *tableSource {
	s := &tableSource{place: localPlace(t), fakeWorker: &fakeWorker{t: t, offsets: map[connectapi.Partition]connectapi.Offset{}}}
	for pair := range slices.Chunk(files, 2) {
		s.place.put("in/"+pair[0], pair[1])
	}
	return s
}

func (s *tableSource) Log() *slog.Logger { return slog.New(slog.NewTextHandler(s, nil)) }

func (s *tableSource) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(line)
}

func (s *tableSource) ReportStatus(report connectapi.StatusReport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report = report
}

func (s *tableSource) ReadTopic(_ context.Context, topic string, _ bool) iter.Seq2[connectapi.Record, error] {
	return func(yield func(connectapi.Record, error) bool) {
		if !strings.HasSuffix(topic, ".replica-state") {
			return
		}
		s.mu.Lock()
		stored := slices.Clone(s.stored)
		s.mu.Unlock()

		for _, r := range stored {
			key, value := connectapi.NewValue(connectapi.BytesSchema, []byte(r[0])), connectapi.NewValue(connectapi.BytesSchema, []byte(r[1]))
			if !yield(connectapi.Record{Key: key, Value: value}, nil) {
				return
			}
		}
	}
}

// outcome is what a run has done.
type outcome struct {
	loads      string // like "a=2 b=0", with the rows of each table
	log        string
	conditions string
}

var loadLine = regexp.MustCompile(`msg="a table is loaded" table="?in\.([^"]+?)"? rows=(\d+)`)

// run runs a task until it has done all loads. For that it adds a table whose load comes last.
func (s *tableSource) run(settings ...string) (o outcome) {
	s.t.Helper()
	s.runs, s.inserts, s.beforeInserts = s.runs+1, 0, nil
	s.log.Reset()
	s.place.put("in/~last.csv", "n\n"+strconv.Itoa(s.runs)+"\n")

	config, err := newSettings(with(s.place.config, append(settings, "replica.enabled", "true", "topic.prefix", "p")...))
	must(s.t, err)
	task, err := openTables(s.t.Context(), config, s)
	must(s.t, err)
	catalog, names := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch := connectapi.NewBatch(catalog)

	testenv.Eventually(s.t, time.Minute, "the last table is loaded", func() bool {
		ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Millisecond)
		defer cancel()
		if err := task.Read(ctx, batch); ctx.Err() == nil {
			must(s.t, err)
		}

		s.mu.Lock()
		defer s.mu.Unlock()
		for _, mark := range batch.Marks() {
			must(s.t, task.(connectapi.Acker).Ack(ctx, []connectapi.Position{{Partition: mark.Partition, Offset: mark.Offset}}))
		}
		s.store(batch, catalog, names)
		o.log = s.log.String()
		return strings.Contains(o.log, "table=in.~last") && strings.HasPrefix(s.report.Activity, "streaming") && !s.hasJobs()
	})
	must(s.t, task.Close(s.t.Context()))

	var loads []string
	for _, match := range loadLine.FindAllStringSubmatch(o.log, -1) {
		if match[1] != "~last" {
			loads = append(loads, match[1]+"="+match[2])
		}
	}
	o.loads = strings.Join(slices.Sorted(slices.Values(loads)), " ")
	for _, c := range s.report.Conditions {
		o.conditions += fmt.Sprintf("%s %s %s: %s\n", c.Severity, c.Code, c.Subject.Table, c.Message)
	}
	return o
}

func (s *tableSource) hasJobs() bool {
	return len(s.offsets) == 0 || strings.Contains(fmt.Sprint(s.offsets), "~last")
}

func (s *tableSource) store(batch *connectapi.Batch, catalog *connectapi.Catalog, names *connectapi.Directory) {
	defer batch.Reset()
	schemas, routes := catalog.Announce()
	for _, schema := range schemas {
		must(s.t, names.AddSchema(schema.ID, schema.Schema))
	}
	for _, route := range routes {
		must(s.t, names.AddRoute(route.ID, route.Route))
	}

	var row connectapi.RawRow
	for rows := connectapi.NewRows(batch.Encoded(), batch.Base(), names); rows.Next(&row); {
		if strings.HasSuffix(row.Route.Topic, ".replica-state") && !row.Value.IsNull() {
			s.stored = append(s.stored, [2]string{string(row.Key.Encoded()), string(row.Value.Encoded())})
		}
		if strings.Contains(row.Route.Topic, ".table.") {
			s.countInserts(row.Value.Encoded())
		}
	}
	for _, mark := range batch.Marks() {
		s.offsets[mark.Partition] = mark.Offset
	}
}

func (s *tableSource) countInserts(value []byte) {
	record, err := streamformat.Decode(value, nil)
	if must(s.t, err); record.Kind != streamformat.Changes {
		return
	}

	if s.beforeInserts == nil {
		s.beforeInserts = &tableSource{stored: slices.Clone(s.stored), fakeWorker: &fakeWorker{offsets: maps.Clone(s.offsets)}}
	}
	for _, err := range record.All() {
		must(s.t, err)
		s.inserts++
	}
}

// backdate leaves the state as the first release would have stored it.
func (s *tableSource) backdate() {
	for i := range s.stored {
		s.stored[i][1] = regexp.MustCompile(`,\\"revision\\":.*?}"`).ReplaceAllString(s.stored[i][1], `}"`)
	}
	for partition, offset := range maps.Clone(s.offsets) {
		s.offsets[partition] = connectapi.Offset(strings.Replace(string(offset), `"new_formats":true,`, "", 1))
	}
}

func (o outcome) expect(t *testing.T, loads string, conditions ...string) {
	t.Helper()
	if o.loads != loads {
		t.Errorf("the loads are %q, want %q\n%s", o.loads, loads, o.log)
	}
	for _, want := range conditions {
		expectText(t, o.conditions, want)
	}
}

// workbookOf returns a workbook with a row in each sheet. A sheet whose name begins with "hidden" is hidden.
func workbookOf(t *testing.T, sheets ...string) string {
	book := excelize.NewFile() // its first sheet stays empty
	defer book.Close()
	for _, sheet := range sheets {
		_, err := book.NewSheet(sheet)
		must(t, err)
		must(t, book.SetSheetCol(sheet, "A1", &[]any{"id", 1}))
		must(t, book.SetSheetVisible(sheet, !strings.HasPrefix(sheet, "hidden")))
	}

	content, err := book.WriteToBuffer()
	must(t, err)
	return content.String()
}

func zipOf(t *testing.T, pairs ...string) string {
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for pair := range slices.Chunk(pairs, 2) {
		w, err := archive.Create(pair[0])
		must(t, err)
		_, err = w.Write([]byte(pair[1]))
		must(t, err)
	}
	must(t, archive.Close())
	return b.String()
}

const oneRow = "id\n1\n"

func TestArchivesAndWorkbooksBecomeTables(t *testing.T) {
	s := newTableSource(t,
		"book.xlsx", workbookOf(t, "a", "hidden"),
		"shop.xlsx", workbookOf(t, "carts", "orders"),
		"same.xlsx", workbookOf(t, "a"), "same.csv", oneRow,
		"one.zip", zipOf(t, "x.csv", oneRow, "__MACOSX/._x.csv", "junk"),
		"all.zip", zipOf(t, "top/a.csv", oneRow, "top/b/1.csv", oneRow, "top/b/2.json", `[{"id":1}]`, "top/c.pdf", "x"),
		"sales/jan.xlsx", workbookOf(t, "a"), "sales/rest.zip", zipOf(t, "feb.csv", oneRow, "mar.csv", oneRow),
		"old.csv.zip", zipOf(t, "rows", oneRow),
	)

	s.run().expect(t, "all_a=1 all_b=2 book=1 old=1 one=1 sales=3 same=1 same_xlsx=1 shop_carts=1 shop_orders=1",
		"not-replicated book.xlsx/hidden", "not-replicated all.zip/top/c.pdf")
	s.run().expect(t, "")
}

func TestACompressedFileIsReadWhateverItsNameInTheArchive(t *testing.T) {
	s := newTableSource(t, "a.csv.zip", zipOf(t, "a.csv.tmp", oneRow), "b.csv.zip", zipOf(t, ".b", oneRow))

	s.run().expect(t, "a=1 b=1")
}

func TestABrokenWorkbookPausesItsTablesAndEmptiesNone(t *testing.T) {
	book := workbookOf(t, "carts", "orders")
	s := newTableSource(t, "shop.xlsx", book)
	s.run()

	s.place.put("in/shop.xlsx", book[:len(book)/2])
	s.run().expect(t, "", "table-paused in.shop_carts", "table-paused in.shop_orders", "cut off")

	s.place.put("in/shop.xlsx", workbookOf(t, "carts", "memos"))
	s.run().expect(t, "shop_carts=1 shop_memos=1 shop_orders=0")
}

func TestEachFileThatIsNotReadIsNamed(t *testing.T) {
	s := newTableSource(t, "a.xls", "x", "notes.pdf", "x", "_orders.csv", oneRow, "empty.csv", "", "sales/b.ods", "x",
		"_SUCCESS", "", "other.pdf", "x")
	rules := []string{"replica.rules", `[{"match":"a"},{"match":"n*"},{"match":"_*"},{"match":"e*"},{"match":"s*"},{"match":"~*"}]`}

	o := s.run(rules...)

	o.expect(t, "", "warning not-replicated a.xls", "save it as .xlsx", "notes.pdf", "_orders.csv", "empty.csv", "sales/b.ods")
	if count := strings.Count(o.conditions, streamformat.CodeNotReplicated); count != 5 {
		t.Errorf("there are %d conditions:\n%s", count, o.conditions)
	}
}

func TestATableThatWouldLackTheRowsOfAFileIsPaused(t *testing.T) {
	s := newTableSource(t, "sales/a.csv", oneRow, "sales/b.ods", "x", "logs/a.csv", oneRow, "logs/part-0001", oneRow, "old.xls", "x",
		"saved.xls", "x", "saved.csv", oneRow, "README.md", "x", "papers/a.pdf", "x")

	o := s.run()

	o.expect(t, "saved=1", "table-paused in.sales", "table-paused in.logs", "table-paused in.old", `lack the rows of file "sales/b.ods"`)
	if count := strings.Count(o.conditions, "table-paused"); count != 3 {
		t.Errorf("%d tables are paused:\n%s", count, o.conditions)
	}
	s.run("input.file.pattern", `.*\.csv`).expect(t, "logs=1 sales=1")
}

func TestAnUpgradeLoadsTextAgainOrPausesItWithTheRemedy(t *testing.T) {
	var b bytes.Buffer
	must(t, parquet.Write(&b, []struct{ ID int64 }{{1}}, parquet.Compression(&parquet.Lz4Raw)))
	s := newTableSource(t, "lz4.parquet", b.String(), "a.csv", oneRow, "book.xlsx", workbookOf(t, "a"), "dotted.csv", "d\n01.02.2024\n")
	s.run()
	for i := range s.stored {
		s.stored[i][1] = strings.ReplaceAll(s.stored[i][1], `\"revision\":2`, `\"revision\":1`)
	}

	s.run().expect(t, "a=1 book=1", "table-paused in.dotted", "set csv.date.order")
	s.run().expect(t, "")
}

func TestTheDigestOfTheDefaultSettingsIsThatOfEarlierReleases(t *testing.T) {
	s, err := newSettings(map[string]string{"input.path": t.TempDir(), "topic": "t"})
	must(t, err)
	earlier := sha256.Sum256([]byte(`"" {auto  8388608 200  34 0 0 auto BOTH true auto auto}`))

	if got := (&tables{inbox: inbox{settings: s}}).digestOf(nil); got != fmt.Sprintf("%.16x", earlier) {
		t.Errorf("the digest is %s, so an upgrade would load all tables again", got)
	}
}

func TestAFolderOfAPartitionKeepsEscapesThatAreNoText(t *testing.T) {
	got := maps.Collect(partitionsOf("t", "t/a=K%F6ln/b=K%C3%B6ln/1.csv"))

	if got["a"] != "K%F6ln" || got["b"] != "Köln" {
		t.Errorf("got %q", got)
	}
}

func TestMessagesNameTheCauseAndTheSetting(t *testing.T) {
	s := newTableSource(t, "dates.csv", "d\n01/02/2024\n", "broken.jsonl", `{"a":1}{"a":2}`, "long.jsonl", `{"a":"`+strings.Repeat("x", 2000)+`"}`,
		"dotted.csv", "d\n01.02.2024\n", "roman.csv", "name\rM\x9fller\r", "titled.csv", "Orders\n\nid,n\n1,2\n3,4\n")
	conditions := []string{
		"set csv.date.order to", "broken.jsonl: line 1: it is not JSON", "long.jsonl: line 1: the row has more than 1024 bytes",
		"table-paused in.dotted", "table-paused in.roman", "set file.charset to", "warning file-assumption in.titled",
	}

	s.run("record.max.bytes", "1024").expect(t, "titled=2", conditions...)
	s.run("record.max.bytes", "1024").expect(t, "", conditions...)
}

func TestFilesOfATableShareItsColumns(t *testing.T) {
	s := newTableSource(t, "t/a.csv", "Size\n9007199254740993\n", "t/b.jsonl", `{"size":1e5}`)

	s.run("replica.rules", `[{"match":"t","key":["Size"]},{"match":"*"}]`).expect(t, "t=2", `column "Size" stays text, since it has floats in some files`)
}

func TestVersionsInDifferentFilesStayApart(t *testing.T) {
	s := newTableSource(t, "versions/a.csv", "v\n1.1\n", "versions/b.csv", "v\n1.10\n",
		"prices/a.csv", "p\n1.10\n", "prices/b.csv", "p\n2.50\n3\n", "ratios/a.csv", "r\n1.5\n", "ratios/b.csv", "r\n1.25\n")

	o := s.run()

	o.expect(t, "prices=3 ratios=2 versions=2", `column "v" stays text, since it may have versions`)
	if strings.Count(o.conditions, "stays text") != 1 {
		t.Errorf("the conditions are %s", o.conditions)
	}

	s.place.put("in/ratios/c.csv", "r\n1.50\n")
	s.run().expect(t, "ratios=3", `column "r" stays text`)
	if o := s.run("csv.decimal.separator", "point"); strings.Contains(o.conditions, "stays text") {
		t.Errorf("with a decimal separator, the conditions are %s", o.conditions)
	}
}

func TestAnEmptyArrayEmptiesItsTable(t *testing.T) {
	s := newTableSource(t, "a.json", `[{"id":1},{"id":2}]`)
	s.run().expect(t, "a=2")

	s.place.put("in/a.json", "[]\n")
	s.run().expect(t, "a=0")
}

func TestARepeatedKeyPausesItsTable(t *testing.T) {
	s := newTableSource(t, "t/a.csv", "id,v\n1,a\n2,b\n", "t/b.csv", "id,v\n2,c\n3,d\n", "u.csv", "id,v\n1,a\n,b\n")
	rules := func(rest string) []string {
		return []string{"replica.rules", `[{"match":"~*"},{"match":"*",` + rest + `}]`}
	}

	s.run(rules(`"key":["id"]`)...).expect(t, "",
		"table-paused in.t", "the key (id) of table in.t is not unique: row 1 of file t/b.csv has the same key as row 2 of file t/a.csv",
		"table-paused in.u", "u.csv: row 2")
	s.run(rules(`"key":["id"],"where":"row.v != 'b'"`)...).expect(t, "t=4 u=2")
}

func TestANewFileAddsItsRowsWithoutALoad(t *testing.T) {
	s := newTableSource(t, "t/b.csv", "id,v\n1,a\n")
	s.run().expect(t, "t=1")

	for _, step := range []struct {
		name, content, loads string
		inserts              int
	}{
		{"t/c.csv", "id,v\n2,b\n3,c\n", "", 2},
		{"t/a.jsonl", `{"id":4,"v":"d"}`, "", 1},
		{"t/d.csv", "id,v,more\n5,e,x\n", "t=5", 0},
		{"t/e.csv", "id,v\nsix,f\n", "t=6", 0},
		{"t/c.csv", "id,v\n2,changed\n", "t=5", 0},
		{"t/f.csv", "id\n7\n", "", 1},
	} {
		s.place.put("in/"+step.name, step.content)

		s.run().expect(t, step.loads)
		if s.inserts != step.inserts {
			t.Errorf("%s leads to %d inserts, want %d", step.name, s.inserts, step.inserts)
		}
	}
	if s.run().expect(t, ""); s.inserts != 0 {
		t.Errorf("a run without new files has %d inserts", s.inserts)
	}
}

func TestATableIsLoadedAgainAfterACrashInANewFile(t *testing.T) {
	s := newTableSource(t, "t/a.csv", oneRow)
	s.run()
	s.place.put("in/t/b.csv", oneRow)
	s.run().expect(t, "")

	s.stored, s.offsets = s.beforeInserts.stored, s.beforeInserts.offsets

	if s.run().expect(t, "t=2"); s.inserts != 0 {
		t.Errorf("%d rows are inserted again", s.inserts)
	}
}

func TestANewFileWithARepeatedKeyAddsNoRow(t *testing.T) {
	rules := []string{"replica.rules", `[{"match":"~*"},{"match":"t","key":["id"]}]`}
	s := newTableSource(t, "t/a.csv", oneRow)
	s.run(rules...)

	s.place.put("in/t/b.csv", "id\n2\n1\n")

	if s.run(rules...).expect(t, "", "table-paused in.t", "is not unique"); s.inserts != 0 {
		t.Errorf("%d rows are inserted", s.inserts)
	}
}

func TestRepeatedKeysAreFoundInShares(t *testing.T) {
	for _, repeated := range []int64{0, 1, 500, 999} {
		_, second, err := findRepeatedKey(64, func(each func([]byte, rowPlace) error) (err error) {
			for row := int64(1); row <= 1000 && err == nil; row++ {
				key := row
				if row == 1000 && repeated > 0 {
					key = repeated
				}
				err = each(strconv.AppendInt(nil, key, 10), rowPlace{row: row})
			}
			return err
		})

		if (second.row == 1000) != (repeated > 0) || err != nil {
			t.Errorf("the key %d is found in row %d, %v", repeated, second.row, err)
		}
	}
}

func TestColumnsThatDifferInCaseAreOneUnlessTheyWereTwo(t *testing.T) {
	structOf := func(names string) *connectapi.Schema {
		b := connectapi.NewStruct("")
		for name := range strings.FieldsSeq(names) {
			b.Field(name, connectapi.OptionalStringSchema)
		}
		return b.MustBuild()
	}

	for _, c := range []struct {
		first, second, before, want string
		warns                       bool
	}{
		{"id Name", "name id", "", "id Name", false},
		{"Name", "name", "name", "name", false},
		{"Name", "name", "Name name", "Name name", true},
		{"a A", "a", "", "a A", false},
		{"first_name", "FirstName", "", "first_name FirstName", true},
	} {
		merged := &table{schema: structOf(c.before)}

		must(t, merged.merge([]*connectapi.Schema{structOf(c.first), structOf(c.second)}))

		if !merged.schema.Equal(structOf(c.want)) || (len(merged.notes) > 0) != c.warns {
			t.Errorf("%+v gives %v and %v", c, merged.schema.Fields(), merged.notes)
		}
	}
}

func TestAnUpgradeResyncsOnlyWrongTablesAndReadsNewFormatsOnRequest(t *testing.T) {
	parquetWith := func(codec compress.Codec) string {
		var b bytes.Buffer
		must(t, parquet.Write(&b, []struct{ ID int64 }{{1}}, parquet.Compression(codec)))
		return b.String()
	}
	s := newTableSource(t, "lz4.parquet", parquetWith(&parquet.Lz4Raw), "zstd.parquet", parquetWith(&parquet.Zstd),
		"places.csv", "kg;price\n2,125;1,50\n")
	s.run()
	s.backdate()
	s.place.put("in/book.xlsx", workbookOf(t, "a"))
	s.place.put("in/export.zip", zipOf(t, "a.csv", oneRow))
	s.place.put("in/array.json", `[{"id":1}]`)
	reports := []string{
		"not-replicated book.xlsx", "not-replicated export.zip", "table-paused in.array", "set input.new.formats=true",
	}

	o := s.run()
	o.expect(t, "lz4=1 places=1", append(reports, "file-values-corrected in.lz4", "file-assumption in.places")...)
	expectText(t, o.log, `reason="an earlier release has loaded wrong values from Parquet that is compressed with LZ4"`)
	s.run().expect(t, "", reports...)

	s.run("input.new.formats", "true").expect(t, "array=1 book=1 export=1")
	s.run().expect(t, "")
}
