package files

import (
	"context"
	"iter"
	"log/slog"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:norace What these tests check runs in other processes, or on one goroutine.

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// place is a folder in some store, with the settings of a source for its folder in.
type place struct {
	t      *testing.T
	root   string
	config map[string]string
	bucket storage.Store // nil for a folder that this machine has
}

func newPlace(t *testing.T, root string, config map[string]string) *place {
	return &place{t: t, root: root, config: with(config,
		"input.path", path.Join(root, "in"), "topic", "rows", "file.minimum.age.ms", "0", "empty.poll.wait.ms", "5")}
}

func folderPlace(t *testing.T, root string, config map[string]string) *place {
	p := newPlace(t, root, config)
	p.put("in/.keep", "")
	return p
}

func localPlace(t *testing.T) *place { return folderPlace(t, t.TempDir(), map[string]string{}) }

func sftpPlace(t *testing.T, server *testenv.SSHD) *place {
	return folderPlace(t, server.Files, server.Settings())
}

func s3Place(t *testing.T, server *testenv.MinIO) *place {
	p := newPlace(t, "top", map[string]string{
		"aws.s3.bucket.name":    "files",
		"aws.s3.endpoint":       server.URL,
		"aws.access.key.id":     server.AccessKey,
		"aws.secret.access.key": server.SecretKey,
	})
	s, err := newSettings(p.config)
	must(t, err)
	p.bucket = s.store
	return p
}

func (p *place) path(name string) string { return path.Join(p.root, name) }

// put makes a file appear at once. Anyone may change its folder, since the SFTP server has another user.
func (p *place) put(name, content string) {
	p.t.Helper()
	name = p.path(name)
	if p.bucket != nil {
		must(p.t, p.bucket.Write(context.Background(), name, []byte(content)))
		return
	}

	must(p.t, os.MkdirAll(filepath.Dir(name), 0o777))
	must(p.t, os.Chmod(filepath.Dir(name), 0o777))
	must(p.t, os.WriteFile(name+".tmp", []byte(content), 0o644))
	must(p.t, os.Rename(name+".tmp", name))
}

func (p *place) store() storage.Store {
	if p.bucket != nil {
		return p.bucket
	}
	return storage.Local{}
}

func (p *place) remove(name string) {
	must(p.t, p.store().Remove(context.Background(), storage.Entry{Path: p.path(name)}))
}

// names returns those of all files, with spaces between them.
func (p *place) names() string {
	var names []string
	must(p.t, p.store().List(context.Background(), p.root, func(string) bool { return true }, func(e storage.Entry) {
		if path.Base(e.Path) != ".keep" {
			names = append(names, strings.TrimPrefix(e.Path, p.root+"/"))
		}
	}))
	return strings.Join(slices.Sorted(slices.Values(names)), " ")
}

// fakeWorker runs a task in this process, and keeps its records and offsets.
type fakeWorker struct {
	t       *testing.T
	config  map[string]string
	task    *task
	batch   *connectapi.Batch
	catalog *connectapi.Catalog
	names   *connectapi.Directory

	offsets  map[connectapi.Partition]connectapi.Offset
	unstored []connectapi.Position
}

func (w *fakeWorker) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (w *fakeWorker) Report(string, map[string]float64) {}
func (w *fakeWorker) ReportActivity(string)             {}
func (w *fakeWorker) Committed() map[connectapi.Partition]connectapi.Offset {
	return maps.Clone(w.offsets)
}

func (w *fakeWorker) ReadTopic(context.Context, string, bool) iter.Seq2[connectapi.Record, error] {
	return func(func(connectapi.Record, error) bool) {}
}

func (p *place) run(settings ...string) *fakeWorker {
	w := &fakeWorker{
		t:       p.t,
		config:  with(p.config, settings...),
		catalog: connectapi.NewCatalog(),
		names:   connectapi.NewDirectory(),
		offsets: map[connectapi.Partition]connectapi.Offset{},
	}
	w.batch = connectapi.NewBatch(w.catalog)
	w.batch.SetLimit(1) // one record in each
	w.restart()
	p.t.Cleanup(func() { must(p.t, w.task.Close(context.Background())) })
	return w
}

// restart opens the task at the stored offsets.
func (w *fakeWorker) restart() {
	if w.task != nil {
		must(w.t, w.task.Close(w.t.Context()))
	}

	s, err := newSettings(w.config)
	must(w.t, err)
	opened, err := openTask(s, w)
	must(w.t, err)
	w.task, w.unstored = opened.(*task), nil
}

// read calls Read once, and returns the records as text.
func (w *fakeWorker) read() (records []string, err error) {
	defer w.batch.Reset()
	err = w.task.Read(w.t.Context(), w.batch)

	schemas, routes := w.catalog.Announce()
	for _, s := range schemas {
		must(w.t, w.names.AddSchema(s.ID, s.Schema))
	}
	for _, r := range routes {
		must(w.t, w.names.AddRoute(r.ID, r.Route))
	}
	for _, mark := range w.batch.Marks() {
		w.unstored = append(w.unstored, connectapi.Position{Partition: mark.Partition, Offset: mark.Offset})
	}

	var row connectapi.RawRow
	for rows := connectapi.NewRows(w.batch.Encoded(), w.batch.Base(), w.names); rows.Next(&row); {
		records = append(records, w.textOf(&row))
	}
	return records, err
}

func (w *fakeWorker) textOf(row *connectapi.RawRow) string {
	if row.Route.Raw {
		return row.Route.Topic + ":" + string(row.Value.Encoded())
	}
	text := func(v connectapi.Value) string {
		json, err := jsonvalue.Format{NumericDecimals: true}.Append(nil, v)
		must(w.t, err)
		return string(json)
	}

	record := text(row.Value)
	if !row.Key.IsNull() {
		record = text(row.Key) + "=" + record
	}
	if name, hasName := row.Headers.Get("file.name"); hasName {
		record += "@" + text(name)
	}
	return record
}

// drain lists the folder, and returns the records of all that was found, or those before the first error.
func (w *fakeWorker) drain() (string, error) {
	var all []string
	for {
		records, err := w.read()
		if all = append(all, records...); err != nil || w.task.current == nil && len(w.task.queue) == 0 {
			return strings.Join(all, " "), err
		}
	}
}

func (w *fakeWorker) expect(want string) {
	w.t.Helper()
	if got, err := w.drain(); got != want || err != nil {
		w.t.Fatalf("got %s, %v; want %s", got, err, want)
	}
}

// ack stores and acknowledges the positions so far.
func (w *fakeWorker) ack() {
	for _, p := range w.unstored {
		if w.offsets[p.Partition] = p.Offset; p.Offset == "" {
			delete(w.offsets, p.Partition)
		}
	}
	must(w.t, w.task.Ack(w.t.Context(), w.unstored))
	w.unstored = nil
}

func (w *fakeWorker) conditions() (text string) {
	for _, c := range w.task.status.Conditions() {
		text += c.Code + ": " + c.Message + "\n"
	}
	return text
}

func (p *place) expect(want string) {
	p.t.Helper()
	if got := p.names(); got != want {
		p.t.Fatalf("the files are %q, want %q", got, want)
	}
}

func expectText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%q lacks %q", got, want)
	}
}

// with returns a configuration with more settings, which are given in pairs.
func with(config map[string]string, pairs ...string) map[string]string {
	config = maps.Clone(config)
	for pair := range slices.Chunk(pairs, 2) {
		config[pair[0]] = pair[1]
	}
	return config
}
