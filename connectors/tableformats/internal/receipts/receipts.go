package receipts

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/localfile"
)

// A table that is restored from a backup, or dropped, while it has no writer has forgotten what it has lost. So a task notes each
// commit outside the table too, and the next writer compares. docs/internals/formats/iceberg-state.md describes the files.

// receipt says which records a table had after its last commit from this machine.
type receipt struct {
	Version int                                `json:"version"`
	Table   string                             `json:"table"`
	UUID    uuid.UUID                          `json:"uuid,omitzero"` // of the table
	Topics  map[string]map[int32]progress.Mark `json:"topics"`
}

const receiptVersion = 1

// Options are the parts of a task that its receipts need.
type Options struct {
	Settings   *settings.Settings
	Catalog    *tables.Catalog
	Status     *status.Status
	Log        *slog.Logger
	Partitions map[connectapi.TopicPartition]*progress.Assignment // the task keeps it up to date
}

// Receipts are the receipts of a connector's tables.
type Receipts struct {
	Options

	folder    string
	HasLost   map[string]bool    // by table
	isOwn     map[string]bool    // by table: the task has written the receipt since its partitions were assigned
	unchecked map[string]receipt // by table
	hasFailed bool
}

// New returns the receipts of a connector, without reading them.
func New(options Options) *Receipts {
	s := options.Settings
	owner := shortHash(s.Connector, s.Catalog.Kind, s.Catalog.Name, s.Catalog.Properties["uri"], s.Catalog.Properties["warehouse"])
	return &Receipts{
		Options:   options,
		folder:    filepath.Join(s.IndexFolder, "receipts", owner),
		HasLost:   map[string]bool{},
		isOwn:     map[string]bool{},
		unchecked: map[string]receipt{},
	}
}

func shortHash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:12])
}

func (r *Receipts) path(table string) string {
	return filepath.Join(r.folder, shortHash(table, r.Settings.OfTable(table).Branch)+".json")
}

// Load reads all receipts, so that they are checked.
func (r *Receipts) Load() {
	clear(r.unchecked)
	clear(r.isOwn)

	entries, _ := os.ReadDir(r.folder) // there is none before the first commit
	for _, entry := range entries {
		r.read(filepath.Join(r.folder, entry.Name()))
	}
}

// LoadTable reads the receipt of one table, so that it is checked.
func (r *Receipts) LoadTable(table string) {
	r.read(r.path(table))
}

// read reads a receipt, so that it is checked. It passes over one that is missing, damaged or for another branch.
func (r *Receipts) read(path string) {
	var found receipt
	content, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(content, &found) != nil || found.Version != receiptVersion {
		return
	}

	if path == r.path(found.Table) {
		r.unchecked[found.Table] = found
	}
}

// Save notes the progress of a table. A failure does not stop the task, since the records are safe in the table.
func (r *Receipts) Save(table string, id uuid.UUID, p *progress.Progress) {
	content, _ := json.Marshal(receipt{receiptVersion, table, id, p.Topics}) // can't fail for these types

	err := localfile.Write(r.path(table), content)
	r.isOwn[table] = err == nil
	if err != nil && !r.hasFailed {
		r.hasFailed = true
		r.Log.Warn("commits can't be noted in iceberg.index.dir, so a table that is restored from a backup "+
			"while it gets no records may go unnoticed", "error", err)
	}
}

// CheckSome checks a few receipts, so that thousands of tables do not hold up a commit.
func (r *Receipts) CheckSome(ctx context.Context) {
	left := 100
	for table := range r.unchecked {
		if left--; left < 0 {
			return
		}
		r.Check(ctx, table)
	}
}

// Check warns if a table lacks records that it had, and that the task will not read again.
func (r *Receipts) Check(ctx context.Context, table string) {
	noted := r.unchecked[table]
	passed := r.passedPositions(noted)
	delete(r.unchecked, table)
	if len(passed) == 0 {
		return
	}

	present := &progress.Progress{}
	t, err := r.Catalog.Load(ctx, table, r.Settings.OfTable(table).Branch)
	if err == nil {
		present, err = progress.Read(t, r.Settings)
	}
	if err != nil && !errors.Is(err, tables.ErrNoSuchTable) {
		return // the table's writer meets the error too, and reports it
	}

	wasDropped := err != nil || noted.UUID != uuid.Nil() && noted.UUID != uuid.UUID(t.Metadata().TableUUID())
	for tp, had := range passed {
		if !present.Covers(tp, had.Next-1, had.History) {
			r.HasLost[table] = true
			if wasDropped {
				r.Status.LacksEarlierRows(table, tp.Topic,
					fmt.Sprintf("it was dropped after offset %d of topic %s", had.Next-1, tp.Topic))
			} else {
				r.Status.LostRecords(table, tp, had.Next-1)
			}
			os.Remove(r.path(table)) // the warning lasts, and must not come back once it is acknowledged
			return
		}
	}
}

// passedPositions returns for the task's partitions up to where a receipt has records that the task does not read again.
func (r *Receipts) passedPositions(of receipt) map[connectapi.TopicPartition]progress.Position {
	passed := map[connectapi.TopicPartition]progress.Position{}
	for topic, marks := range of.Topics {
		for number, m := range marks {
			tp := connectapi.TopicPartition{Topic: topic, Partition: number}
			p := r.Partitions[tp]
			if p == nil {
				continue
			}

			// Another task's receipt may be from before a reset of the offsets, so it says nothing of what was read since.
			next := p.Start
			if r.isOwn[of.Table] {
				next = max(next, p.Next)
			}
			if next > 0 {
				passed[tp] = progress.Position{Next: min(m.Next, next), History: m.History}
			}
		}
	}
	return passed
}
