package files

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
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

	byID     map[sourcedb.TableID]*table
	pending  map[sourcedb.TableID]*table // the next versions whose columns are being found
	passes   *passes
	reported map[string]bool // the files that have the condition not-replicated

	// These are the offset. The position is the time of the last change in microseconds, so it grows even after a crash.
	position  int64
	state     cdc.SnapshotState
	selection string // see selectionField; empty in the offset of an earlier release

	stored    atomic.Int64 // the position of the last offset that the worker has stored
	additions []*addition  // that the present survey has found
	isDryRun  bool         // see plan.go; no rows are sent
}

// note is what the replicator stores with a table.
type note struct {
	Digest string             `json:"digest"` // of its files and the settings; empty: it is to be looked at again
	Schema tablestream.Schema `json:"schema,omitzero"`
	Marks  []byte             `json:"marks,omitzero"` // of its files; see additions.go

	Revision int    `json:"revision,omitzero"` // see upgrade.go
	Base     string `json:"base,omitzero"`     // that of its containers

	// These are its condition file-assumption, which a task shows without reading the files again.
	Assumed string `json:"assumed,omitzero"`
	IsGuess bool   `json:"guess,omitzero"`
}

// newFormatsField is in the offset of a pipeline that reads containers and JSON arrays. That is for good, since their tables
// would be emptied otherwise.
const newFormatsField = "new_formats"

func newDriverSettings(s *settings) (*cdc.Settings, error) {
	cfg, err := cdc.NormalizeModes[cdc.Config](s.Raw)
	if err != nil {
		return nil, err
	}
	return cdc.NewSettings(cfg, "folder")
}

func openTables(ctx context.Context, s *settings, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	t, err := newTables(s, host)
	if err != nil {
		return nil, err
	}

	t.driver.Start(ctx)
	return tablesTask{t.driver, &t.stored}, nil
}

func newTables(s *settings, host connectapi.SourceContext) (_ *tables, err error) {
	t := &tables{inbox: inbox{settings: s}, byID: map[sourcedb.TableID]*table{}, state: cdc.NewSnapshotState()}
	if t.cdc, err = newDriverSettings(s); err != nil {
		return nil, err
	}

	t.readsNewFormats = true
	if offset := host.Committed()[t.cdc.Partition()]; offset != "" {
		fields, _ := offset.Fields() // Int64 reports its error
		t.readsNewFormats = s.ReadsNewFormats || fields[newFormatsField] == true
		t.selection, _ = fields[selectionField].(string)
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
		ReadsRanges: true,
		StaleReason: "its files have changed",
	})
	t.replicas, t.status = t.driver.Replicator(), t.driver.Status().Status
	return t, nil
}

// checkTables returns what is wrong with the rules of a pipeline.
func checkTables(ctx context.Context, s *settings) error {
	driverSettings, err := newDriverSettings(s)
	if err != nil {
		return err
	}
	l, err := (&inbox{settings: s, readsNewFormats: true}).listTables(ctx)
	if err != nil {
		return connectapi.ConfigError("input.path", err)
	}

	var outlines []cdc.Outline
	for id := range l.tables {
		outlines = append(outlines, cdc.Outline{ID: id})
	}
	for _, f := range l.unopened {
		outlines = append(outlines, cdc.Outline{ID: s.tableID(f.base)})
	}
	isLeftOut := func(o cdc.Outline) bool { return !driverSettings.Captures(o.ID) }
	return driverSettings.CheckRules(slices.DeleteFunc(outlines, isLeftOut))
}

func (t *tables) advance() { t.position = max(t.position+1, time.Now().UnixMicro()) }

var errNoFiles = errors.New("the folder has no files at all, as when a mount is gone, so the targets keep their rows. " +
	"To empty them, put an empty file such as none.csv into the folder")

// survey defines the tables whose files have changed, and returns those that have to wait for file.minimum.age.ms.
func (t *tables) survey() (unsettled []sourcedb.TableID, err error) {
	if err := t.definePending(); err != nil {
		return nil, err
	}

	l, err := t.listTables(t.ctx)
	if err != nil {
		return nil, err
	}
	t.addUnopened(l)
	t.reportUnread(append(l.unread, l.emptyFiles()...))
	groups := l.tables

	isEmpty := len(groups) == 0
	maps.DeleteFunc(groups, func(id sourcedb.TableID, _ []inboxFile) bool { return !t.cdc.Captures(id) })
	t.allowGuesses(groups)
	if !isEmpty && t.Copy == "" { // a copy fails if a file vanishes
		t.dropUnlisted(groups)
	}
	for id := range t.replicas.Tables() {
		if isEmpty {
			t.pause(id, errNoFiles, "")
			continue
		}
		groups[id] = slices.Clip(groups[id]) // also one without files
	}

	defer func() { t.additions = nil }()
	for _, id := range slices.SortedFunc(maps.Keys(groups), func(a, b sourcedb.TableID) int { return strings.Compare(a.Name, b.Name) }) {
		isSettled, err := t.follow(id, groups[id])
		if err != nil {
			return nil, err
		}
		if !isSettled {
			unsettled = append(unsettled, id)
		}
	}

	t.pauseLeaks()
	if t.isDryRun {
		return unsettled, nil
	}
	return unsettled, t.sendAdditions(t.additions)
}

// addUnopened adds each container whose parts are not known to the tables that it may have had, or else to one of its own. So
// those wait or pause, and are not emptied.
func (t *tables) addUnopened(l *listing) {
	if len(l.unopened) == 0 {
		return
	}
	byBase := map[string][]sourcedb.TableID{}
	for id := range t.replicas.Tables() {
		_, n := t.known(id)
		byBase[n.Base] = append(byBase[n.Base], id)
	}

	for _, f := range l.unopened {
		ids := byBase[f.base]
		if len(ids) == 0 {
			ids = []sourcedb.TableID{t.tableID(f.base)}
		}
		if f.isSettled && !t.cdc.Captures(ids[0]) && t.cdc.HasPatternRules() { // a pattern may match one of its parts
			l.unread = append(l.unread, unreadFile{name: f.name, cause: f.problem.Error()})
		}
		for _, id := range ids {
			l.tables[id] = append(l.tables[id], f)
		}
	}
}

// follow brings a table in line with its files, unless one of them is not settled.
func (t *tables) follow(id sourcedb.TableID, files []inboxFile) (isSettled bool, err error) {
	isSettled = !slices.ContainsFunc(files, func(f inboxFile) bool { return !f.isSettled })
	files = slices.DeleteFunc(files, func(f inboxFile) bool { return f.Size == 0 })
	known, before := t.known(id)
	next := &table{id: id, files: files, digest: t.digestOf(files), schema: before.Schema.Schema}

	isSame := before.Digest == next.digest || before.Digest == t.pausedDigest(next.digest)
	switch last := t.byID[id]; {
	case t.pending[id] != nil: // it is compared with its files when that version has been defined
	case t.Copy != "" && before.Digest != "" && before.Digest != next.digest:
		if known.Problem == "" {
			t.pause(id, fmt.Errorf("a file of table %s has changed during the copy. Run the copy again", id), next.digest)
		}
	case len(files) == 0 && (next.schema == nil || isSame && !t.replicas.IsLoading(id)): // its targets have no rows any more
		t.drop(id)
		return isSettled, nil
	case isSame && before.Revision < revision:
		return t.review(next, known, before.Revision)
	case isSame && last == nil:
		t.use(next)
		t.reportAssumed(id, before)
	case isSame && last.problem != nil && known.Problem == "":
		t.pause(id, last.problem, last.digest)
	case isSame:
	case !isSettled:
		return false, nil
	default:
		a := t.findAddition(next, before)
		if a == nil {
			return t.define(next)
		}
		t.additions = append(t.additions, a)
	}
	return true, nil
}

func (t *tables) known(id sourcedb.TableID) (v sourcedb.Version, n note) {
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
	format := t.formatConfig
	if format.Nulls == "auto" { // stored digests have the earlier default
		format.Nulls = "BOTH"
	}
	fmt.Fprintf(h, "%q %v", t.ValueSchema, format)
	if t.NullText != "" {
		fmt.Fprintf(h, " null %q", t.NullText)
	}
	if t.Nulls == "BOTH" || t.KeepsEmptyRows || t.KeepsFooter || !t.FindsTitle {
		fmt.Fprintf(h, " rows %s %t %t %t", t.Nulls, t.KeepsEmptyRows, t.KeepsFooter, t.FindsTitle)
	}
	for _, f := range files {
		fmt.Fprintf(h, " %q %q%s", f.name, f.Version, describePart(f.part))
	}
	return fmt.Sprintf("%.16x", h.Sum(nil))
}

// pausedDigest is the digest of a table that is paused. It also covers the settings that can end a pause, but that are no
// reason to load a table again.
func (t *tables) pausedDigest(digest string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%s %q %t", digest, t.Rules, t.readsNewFormats)))
}

// define has a table loaded with other files, or pauses it if they can't be read. A large table is left pending, and a later
// survey calls define again.
func (t *tables) define(next *table) (isSettled bool, err error) {
	delete(t.pending, next.id)
	if err := t.describeInBackground(next); errors.Is(err, sourcedb.ErrNotReady) {
		t.pending[next.id] = next
		return true, nil
	} else if err != nil {
		return t.refuse(next, err)
	}

	t.advance()
	t.replicas.Define(t.nextVersion(next))
	t.replicas.MarkUnknown(next.id, 0)
	t.use(next)
	return true, nil
}

// definePending defines the large tables whose passes have ended. It never gives a version up for a later one, or a folder that
// keeps gaining files would never be loaded. If a file has changed during the pass, the table pauses until the next pass has ended.
func (t *tables) definePending() error {
	for _, next := range slices.Collect(maps.Values(t.pending)) {
		isSettled, err := t.define(next)
		if err != nil {
			return err
		}
		if !isSettled {
			t.pauseUnsettled(next.id)
		}
	}
	return nil
}

func (t *tables) pauseUnsettled(id sourcedb.TableID) {
	t.pause(id, fmt.Errorf("the files of table %s are still being written; it goes on when they are finished", id), "")
}

// refuse pauses a table whose files can't be read, unless the cause may pass by itself.
func (t *tables) refuse(next *table, cause error) (isSettled bool, err error) {
	switch {
	case errors.Is(cause, storage.ErrChanged):
		return false, nil
	case t.ctx.Err() != nil, t.Classify(cause) == sourcedb.Transient:
		return false, errors.Join(cause, t.ctx.Err())
	case isOfContent(cause):
		t.pause(next.id, cause, next.digest)
	default: // such as a missing permission, which changes no version
		t.pause(next.id, cause, "")
	}

	t.use(next)
	return true, nil
}

// pause leaves the targets of a table as they are, until its files have another digest.
func (t *tables) pause(id sourcedb.TableID, cause error, digest string) {
	_, n := t.known(id)
	if n.Digest, n.Revision = "", revision; digest != "" {
		n.Digest = t.pausedDigest(digest)
	}
	if t.replicas.Define(sourcedb.Version{ID: id, Problem: fmt.Sprintf("%.1000s", cause), Note: n.String()}) {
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
			t.pauseUnsettled(id)
		}
	}
	return err
}

// Connect implements [cdc.Database].
func (t *tables) Connect(ctx context.Context) error {
	t.ctx, t.passes, t.pending = ctx, newPasses(ctx), map[sourcedb.TableID]*table{}
	return nil
}

// Disconnect implements [cdc.Database].
func (t *tables) Disconnect() {
	if t.passes != nil {
		t.passes.close()
	}
	_ = t.store.Close() // it connects again when it is used
}

// Classify implements [cdc.Database].
func (*tables) Classify(err error) sourcedb.Failure { return classify(err) }

func classify(err error) sourcedb.Failure {
	switch {
	case errors.Is(err, storage.ErrChanged):
		return sourcedb.Outdated
	case connectapi.KindOf(err) == connectapi.Transient:
		return sourcedb.Transient
	}
	return sourcedb.Fatal
}

// Tables implements [cdc.Catalog].
func (t *tables) Tables() ([]sourcedb.TableID, error) { return slices.Collect(maps.Keys(t.byID)), nil }

// Checkpoint implements [cdc.Log].
func (t *tables) Checkpoint() cdc.Checkpoint {
	if t.position == 0 {
		return cdc.Checkpoint{}
	}

	fields := []any{"position", t.position, selectionField, t.selection}
	if t.readsNewFormats {
		fields = append(fields, newFormatsField, true)
	}
	return cdc.Checkpoint{Offset: t.state.Encode(nil, fields...)}
}

// Position implements [cdc.Log].
func (t *tables) Position() string { return time.UnixMicro(t.position).UTC().Format(time.RFC3339) }

// Place implements [sourcedb.Placer].
func (t *tables) Place() sourcedb.Place {
	if t.position == 0 {
		return sourcedb.Place{}
	}
	return sourcedb.Place{Log: "files", Offset: uint64(t.position)}
}

// Follow implements [cdc.Log].
func (t *tables) Follow(_ context.Context, run func(cdc.Stream) error) error {
	t.passes.usesBackground = t.replicas.LoadsRanges() // a load in blocks holds up the other tables anyway
	return run(t)
}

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

// FindEnd implements [sourcedb.EndFinder]. The end is reached when all tables have been defined as they are now, or later. A version that
// is pending already may be older, so its table is surveyed once more afterwards.
func (t *tables) FindEnd() (func() (bool, error), error) {
	hasOlderVersions := len(t.pending) > 0
	err := t.catchUp()
	awaited := maps.Clone(t.pending)

	return func() (isReached bool, err error) {
		maps.DeleteFunc(awaited, func(id sourcedb.TableID, next *table) bool { return t.pending[id] != next })
		if len(awaited) == 0 && hasOlderVersions {
			err = t.catchUp()
			awaited, hasOlderVersions = maps.Clone(t.pending), false
		}
		return len(awaited) == 0 && err == nil, err
	}, err
}
