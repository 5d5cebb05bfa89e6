package files

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
)

// tables is the [cdc.Database] for a folder, and also its stream.
type tables struct {
	inbox
	ctx      context.Context // of the connection
	cdc      *cdc.Settings
	driver   *cdc.Driver
	replicas *cdc.Replicator

	byID map[cdc.TableID]*table

	// These are the offset. The position is the time of the last change in microseconds, so it grows even after a crash.
	position int64
	state    cdc.SnapshotState
}

// note is what the replicator stores with a table.
type note struct {
	Digest string             `json:"digest"` // of its files and the settings; empty: it is to be looked at again
	Schema tablestream.Schema `json:"schema,omitzero"`
}

func newDriverSettings(s *settings) (*cdc.Settings, error) {
	cfg, err := cdc.NormalizeModes[cdc.Config](s.Raw)
	if err != nil {
		return nil, err
	}
	return cdc.NewSettings(cfg, "folder")
}

func openTables(ctx context.Context, s *settings, host connectapi.SourceContext) (_ connectapi.SourceTask, err error) {
	t := &tables{inbox: inbox{settings: s}, byID: map[cdc.TableID]*table{}, state: cdc.NewSnapshotState()}
	if t.cdc, err = newDriverSettings(s); err != nil {
		return nil, err
	}

	if offset := host.Committed()[t.cdc.Partition()]; offset != "" {
		t.position, err = offset.Int64("position")
		if err := errors.Join(err, t.state.Decode(offset, nil)); err != nil {
			return nil, fmt.Errorf("the committed offset can't be read: %w. Correct or delete it", err)
		}
		t.advance()
	}

	t.driver = cdc.NewDriver(host, t.cdc, t, cdc.Options{
		Connector:   "files",
		Address:     s.location,
		State:       &t.state,
		MaxRetries:  -1,
		StaleReason: "its files have changed",
	})
	t.replicas, t.status = t.driver.Replicator(), t.driver.Status().Status
	t.driver.Start(ctx)
	return t.driver, nil
}

// checkTables returns what is wrong with the rules of a pipeline.
func checkTables(ctx context.Context, s *settings) error {
	driverSettings, err := newDriverSettings(s)
	if err != nil {
		return err
	}
	groups, err := (&inbox{settings: s}).listTables(ctx)
	if err != nil {
		return connectapi.ConfigError("input.path", err)
	}

	var outlines []cdc.Outline
	for id := range groups {
		outlines = append(outlines, cdc.Outline{ID: id})
	}
	return driverSettings.CheckRules(outlines)
}

// listTables returns the files by their tables. The namespace of those is the name of the folder.
func (in *inbox) listTables(ctx context.Context) (map[cdc.TableID][]inboxFile, error) {
	files, err := in.list(ctx)
	groups := map[cdc.TableID][]inboxFile{}
	for _, f := range files {
		name, _, isInFolder := strings.Cut(strings.TrimLeft(f.name, "/"), "/")
		if !isInFolder {
			_, name = in.FormatOf(name)
		}

		id := cdc.TableID{Namespace: path.Base(in.location), Name: name}
		groups[id] = append(groups[id], f)
	}
	return groups, err
}

func (t *tables) advance() { t.position = max(t.position+1, time.Now().UnixMicro()) }

var errNoFiles = errors.New("the folder has no files at all, as when a mount is gone, so the targets keep their rows. " +
	"To empty them, put an empty file such as none.csv into the folder")

// survey defines the tables whose files have changed, and returns those that have to wait for file.minimum.age.ms.
func (t *tables) survey() (unsettled []cdc.TableID, err error) {
	groups, err := t.listTables(t.ctx)
	if err != nil {
		return nil, err
	}

	isEmpty := len(groups) == 0
	for id := range t.replicas.Tables() {
		if isEmpty {
			t.pause(id, errNoFiles, "")
			continue
		}
		groups[id] = slices.Clip(groups[id]) // also one without files
	}

	for _, id := range slices.SortedFunc(maps.Keys(groups), func(a, b cdc.TableID) int { return strings.Compare(a.Name, b.Name) }) {
		isSettled, err := t.follow(id, groups[id])
		if err != nil {
			return nil, err
		}
		if !isSettled {
			unsettled = append(unsettled, id)
		}
	}
	return unsettled, nil
}

// follow brings a table in line with its files, unless one of them is not settled.
func (t *tables) follow(id cdc.TableID, files []inboxFile) (isSettled bool, err error) {
	isSettled = !slices.ContainsFunc(files, func(f inboxFile) bool { return !f.isSettled })
	files = slices.DeleteFunc(files, func(f inboxFile) bool { return f.Size == 0 })
	known, before := t.known(id)
	next := &table{id: id, files: files, digest: t.digestOf(files), schema: before.Schema.Schema}

	isSame := before.Digest == next.digest
	isLoading := func() bool {
		return slices.ContainsFunc(t.replicas.Jobs(), func(job cdc.Job) bool { return job.Table == id })
	}
	switch last := t.byID[id]; {
	case len(files) == 0 && (next.schema == nil || isSame && !isLoading()): // its targets have no rows any more
		t.replicas.Drop(id, 0)
		t.status.Clear(codeAssumed, connectapi.Subject{Table: id.String()})
		delete(t.byID, id)
		return isSettled, nil
	case isSame && last == nil:
		t.byID[id] = next
	case isSame && last.problem != nil && known.Problem == "":
		t.pause(id, last.problem, last.digest)
	case isSame:
	case !isSettled:
		return false, nil
	default:
		return t.define(next)
	}
	return true, nil
}

func (t *tables) known(id cdc.TableID) (v cdc.Version, n note) {
	v, _ = t.replicas.Known(id, 0)
	_ = json.Unmarshal([]byte(v.Note), &n) // without a note, the table is defined again
	return v, n
}

func (n note) String() string {
	text, _ := json.Marshal(n) // a text and a schema always can be
	return string(text)
}

func (t *tables) digestOf(files []inboxFile) string {
	h := sha256.New()
	fmt.Fprintf(h, "%q %v", t.ValueSchema, t.formatConfig)
	for _, f := range files {
		fmt.Fprintf(h, " %q %q", f.name, f.Version)
	}
	return fmt.Sprintf("%.16x", h.Sum(nil))
}

// define has a table loaded with other files, or pauses it if they can't be read.
func (t *tables) define(next *table) (isSettled bool, err error) {
	switch err := t.describe(next); {
	case errors.Is(err, storage.ErrChanged):
		return false, nil
	case t.ctx.Err() != nil, t.Classify(err) == cdc.Transient:
		return false, errors.Join(err, t.ctx.Err())
	case isOfContent(err):
		t.pause(next.id, err, next.digest)
	case err != nil: // such as a missing permission, which changes no version
		t.pause(next.id, err, "")
	default:
		v := next.version()
		v.Note = note{next.digest, tablestream.Schema{Schema: next.schema}}.String()
		t.advance()
		t.replicas.Define(v)
		t.replicas.Doubt(next.id, 0)
	}

	t.byID[next.id] = next
	return true, nil
}

// pause leaves the targets of a table as they are, until its files have another digest.
func (t *tables) pause(id cdc.TableID, cause error, digest string) {
	_, n := t.known(id)
	n.Digest = digest
	if t.replicas.Define(cdc.Version{ID: id, Problem: fmt.Sprintf("%.1000s", cause), Note: n.String()}) {
		t.advance()
	}
}

// catchUp defines all tables as they are now. One whose files keep changing is paused.
func (t *tables) catchUp() error {
	unsettled, err := t.survey()
	if err != nil || len(unsettled) == 0 {
		return err
	}
	if err := backoff.Sleep(t.ctx, t.MinimumAge); err != nil {
		return err
	}

	still, err := t.survey()
	for _, id := range still {
		if slices.Contains(unsettled, id) {
			t.pause(id, fmt.Errorf("the files of table %s are still being written; it goes on when they are finished", id), "")
		}
	}
	return err
}

// Connect implements [cdc.Database].
func (t *tables) Connect(ctx context.Context) error {
	t.ctx = ctx
	return nil
}

// Disconnect implements [cdc.Database].
func (t *tables) Disconnect() { _ = t.store.Close() } // it connects again when it is used

// Classify implements [cdc.Database].
func (t *tables) Classify(err error) cdc.Failure {
	switch {
	case errors.Is(err, storage.ErrChanged):
		return cdc.Outdated
	case connectapi.KindOf(err) == connectapi.Transient:
		return cdc.Transient
	}
	return cdc.Fatal
}

// Tables implements [cdc.Catalog].
func (t *tables) Tables() ([]cdc.TableID, error) { return slices.Collect(maps.Keys(t.byID)), nil }

// EstimateRows implements [cdc.Catalog].
func (t *tables) EstimateRows(cdc.TableID) (int64, error) { return 0, nil }

// Checkpoint implements [cdc.Log].
func (t *tables) Checkpoint() cdc.Checkpoint {
	if t.position == 0 {
		return cdc.Checkpoint{}
	}
	return cdc.Checkpoint{Offset: t.state.Encode(nil, "position", t.position)}
}

// Position implements [cdc.Log].
func (t *tables) Position() string { return time.UnixMicro(t.position).UTC().Format(time.RFC3339) }

// Place implements [cdc.Placer].
func (t *tables) Place() cdc.Place {
	if t.position == 0 {
		return cdc.Place{}
	}
	return cdc.Place{Log: "files", Offset: uint64(t.position)}
}

// Follow implements [cdc.Log].
func (t *tables) Follow(_ context.Context, run func(cdc.Stream) error) error { return run(t) }

// ReadNext implements [cdc.Stream].
func (t *tables) ReadNext(ctx context.Context, patience time.Duration) error {
	if left := time.Until(t.nextList); left > 0 {
		return backoff.Sleep(ctx, min(left, patience))
	}
	_, err := t.survey()
	return err
}

// Lag implements [cdc.Stream].
func (t *tables) Lag(map[string]float64) (cdc.Lag, error) { return cdc.Lag{}, nil }

// FindEnd implements [cdc.EndFinder].
func (t *tables) FindEnd() (func() (bool, error), error) {
	return func() (bool, error) { return true, nil }, t.catchUp()
}
