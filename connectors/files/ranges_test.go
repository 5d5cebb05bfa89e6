package files

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The worker warns of each setting that a plugin does not declare, also of those that a pipeline has set.
func TestTheSettingForLoadsIsDeclared(t *testing.T) {
	definition, err := connectapi.ConfigOf[Config]()
	if err != nil {
		t.Fatal(err)
	}

	if _, isDeclared := definition.Key(streamspec.LoadsKey); !isDeclared {
		t.Errorf("the source loads in ranges, but does not declare %s", streamspec.LoadsKey)
	}
}

func TestRangesEndWithWholeFiles(t *testing.T) {
	table := &table{}
	for _, name := range []string{"a", "b", "b", "c", "d"} { // b is an archive with two members
		table.files = append(table.files, inboxFile{Entry: storage.Entry{Size: cdc.ChunkBytes / 2}, name: name})
	}
	s := rangeScan{scan: scan{table: table}}

	first, _ := s.NextBound(sourcedb.Chunk{}, 1)
	second, _ := s.NextBound(sourcedb.Chunk{After: first}, 1)

	if in, after := s.filesIn(sourcedb.Chunk{Last: first}), s.filesIn(sourcedb.Chunk{After: first}); len(in) != 3 || len(after) != 2 || second != nil {
		t.Errorf("the bounds are %q and %q, with %d and %d files", first, second, len(in), len(after))
	}
}

func TestTheTaskDoesNotWaitForALongPass(t *testing.T) {
	p := newPasses(t.Context())
	defer p.close()
	p.usesBackground = true
	large := &table{files: make([]inboxFile, minBackgroundFiles)}
	release, failure := make(chan struct{}), errors.New("the result")
	work := func(context.Context) error {
		<-release
		return failure
	}

	during := p.run(large, &large.keyPass, work)
	close(release)
	<-large.keyPass.done
	after := p.run(large, &large.keyPass, work)

	if !errors.Is(during, sourcedb.ErrNotReady) || !errors.Is(after, failure) {
		t.Errorf("it returns %v, and then %v", during, after)
	}
}

// openStream returns the tables of a folder as they are while their task follows it.
func openStream(t *testing.T, s *tableSource) *tables {
	config, err := newSettings(with(s.place.config, "replica.enabled", "true", "replica.loads", "ranges", "topic.prefix", "p"))
	must(t, err)
	stream, err := newTables(config, s)
	must(t, err)

	must(t, stream.Connect(t.Context()))
	t.Cleanup(stream.Disconnect)
	stream.passes.usesBackground = true
	stream.advance()
	return stream
}

func TestAReaderReadsNumbersAsTheTaskDoes(t *testing.T) {
	stream := openStream(t, newTableSource(t, "t.csv", "price,note\n1.234,\"1,5\"\n2.345,abc\n"))
	must(t, stream.catchUp())
	id := stream.tableID("t")
	read := func(table *table) (rows string) {
		must(t, scan{stream.settings, table}.readFiles(t.Context(), func(_ *sourcedb.Table, row *sourcedb.Row) error {
			rows += string(row.Data)
			return nil
		}))
		return rows
	}

	var shared sharedTable
	details, err := stream.DescribeRanges(id, 0)
	must(t, errors.Join(err, shared.decode(details)))

	if got, want := read(shared.table(id)), read(stream.byID[id]); got != want || want == "" {
		t.Errorf("a reader has the rows %q, and the task %q", got, want)
	}
}

func TestTheEndIsNotReachedBeforeALargeTableIsDefinedAsItIsNow(t *testing.T) {
	s := newTableSource(t, "t/a.csv", wideRows(0, minBackgroundBytes/1000))
	stream := openStream(t, s)
	id := stream.tableID("t")
	for range maxPasses { // so that no pass can end yet
		stream.passes.turns <- struct{}{}
	}
	must(t, stream.catchUp())
	s.place.put("in/t/b.csv", "n,other\n1,2\n")

	isReached, err := stream.FindEnd()
	must(t, err)
	for range maxPasses {
		<-stream.passes.turns
	}
	testenv.Eventually(t, time.Minute, "the end is reached", func() bool {
		_, err := stream.survey()
		is, endErr := isReached()
		must(t, errors.Join(err, endErr))
		return is
	})

	if table := stream.byID[id]; table == nil || len(table.files) != 2 {
		t.Errorf("the table is %+v", table)
	}
}

// wideRows returns a file with so many rows of a kilobyte.
func wideRows(from, count int) string {
	var b strings.Builder
	b.WriteString("n,text\n")
	for i := range count {
		fmt.Fprintf(&b, "%d,%s\n", from+i, strings.Repeat("x", 1000))
	}
	return b.String()
}

func TestNewFilesArriveWhileTablesAreLoaded(t *testing.T) {
	tier.In(t, tier.Full)
	const rowsPerFile = 9000
	p := localPlace(t)
	run := pipeline{t, t.TempDir(), "file://" + p.path("in")}
	start := func(rowsPerSecond int) (kill func()) {
		file := filepath.Join(run.dir, "pipeline.yaml")
		const text = `{name: p, source: {url: %q}, targets: {copy: {url: %q}}, loads: {readers: 3, rows_per_second: %d},
  tables: [{match: keyed, key: ["n"]}, {match: "*"}]}`
		must(t, os.WriteFile(file, fmt.Appendf(nil, text, run.source, "sqlite://"+run.dir+"/copy.db", rowsPerSecond), 0o600))

		sync := command(t, "sync", "-f", file, "--data-dir", run.dir+"/state")
		must(t, sync.Start())
		kill = func() { _, _ = sync.Process.Kill(), sync.Wait() }
		t.Cleanup(kill)
		return kill
	}
	await := func(query string, want any) {
		t.Helper()
		testenv.Eventually(t, 2*time.Minute, fmt.Sprint(query, " gives ", want), func() bool { return run.query(query) == fmt.Sprint(want) })
	}
	add := func(number, rows int) {
		for _, table := range []string{"keyed", "keyless"} {
			p.put(fmt.Sprintf("in/%s/%d.csv", table, number), wideRows(number*rowsPerFile, rows))
		}
	}

	// At ten rows a second, the loads last longer than the test.
	p.put("in/keyed/0.csv", wideRows(0, 1))
	p.put("in/small/a.csv", numbers(0, 1))
	kill := start(10)
	await("SELECT count(*) FROM small", 1)
	p.put("in/keyed/0.csv", wideRows(0, rowsPerFile))
	p.put("in/keyless/0.csv", wideRows(0, rowsPerFile))
	add(1, rowsPerFile)
	await("SELECT count(*) FROM sqlite_schema WHERE name = 'keyless'", 1)
	p.put("in/small/b.csv", numbers(1, 1))
	await("SELECT count(*) FROM small", 2)
	if loaded := run.query("SELECT count(*) FROM keyless"); loaded != "0" {
		t.Fatalf("the new file has arrived only after %s rows of the load", loaded)
	}
	kill()

	// The loads go on, and their tables gain files meanwhile.
	start(5000)
	add(2, 10)
	p.put("in/small/c.csv", numbers(2, 1))
	await("SELECT count(*) FROM small", 3)
	add(3, 10)

	for _, table := range []string{"keyed", "keyless"} {
		await("SELECT count(*) || ' ' || count(DISTINCT n) FROM "+table, fmt.Sprint(2*rowsPerFile+20, " ", 2*rowsPerFile+20))
	}
}
