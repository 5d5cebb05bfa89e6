package iceberg

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// A table that is restored from a backup, or dropped, while it has no writer has forgotten what it has lost. So a task notes each
// commit outside the table too, and the next writer compares. docs/formats/iceberg.md describes the files.

// receipt says which records a table had after its last commit from this machine.
type receipt struct {
	Version int                       `json:"version"`
	Table   string                    `json:"table"`
	UUID    uuid.UUID                 `json:"uuid,omitzero"` // of the table
	Topics  map[string]map[int32]mark `json:"topics"`
}

const receiptVersion = 1

// receipts are the receipts of a connector's tables.
type receipts struct {
	task      *task
	folder    string
	hasLost   map[string]bool    // by table
	isOwn     map[string]bool    // by table: the task has written the receipt since its partitions were assigned
	unchecked map[string]receipt // by table
	hasFailed bool
}

func newReceipts(t *task) *receipts {
	s := t.settings
	owner := shortHash(s.connector, s.catalog.Kind, s.catalog.Name, s.catalog.Properties["uri"], s.catalog.Properties["warehouse"])
	return &receipts{
		task:      t,
		folder:    filepath.Join(s.IndexFolder, "receipts", owner),
		hasLost:   map[string]bool{},
		isOwn:     map[string]bool{},
		unchecked: map[string]receipt{},
	}
}

func shortHash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:12])
}

func (r *receipts) path(table string) string {
	return filepath.Join(r.folder, shortHash(table, r.task.settings.ofTable(table).branch)+".json")
}

// load reads all receipts, so that they are checked.
func (r *receipts) load() {
	clear(r.unchecked)
	clear(r.isOwn)

	entries, _ := os.ReadDir(r.folder) // there is none before the first commit
	for _, entry := range entries {
		r.read(filepath.Join(r.folder, entry.Name()))
	}
}

// read reads a receipt, so that it is checked. It passes over one that is missing, damaged or for another branch.
func (r *receipts) read(path string) {
	var found receipt
	content, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(content, &found) != nil || found.Version != receiptVersion {
		return
	}

	if path == r.path(found.Table) {
		r.unchecked[found.Table] = found
	}
}

// save notes the progress of a table. A failure does not stop the task, since the records are safe in the table.
func (r *receipts) save(table string, id uuid.UUID, p *progress) {
	content, _ := json.Marshal(receipt{receiptVersion, table, id, p.Topics}) // can't fail for these types

	err := replaceFile(r.path(table), content)
	r.isOwn[table] = err == nil
	if err != nil && !r.hasFailed {
		r.hasFailed = true
		r.task.Host.Log().Warn("commits can't be noted in iceberg.index.dir, so a table that is restored from a backup "+
			"while it gets no records may go unnoticed", "error", err)
	}
}

func replaceFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), "new-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())

	_, err = file.Write(content)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}

// checkSome checks a few receipts, so that thousands of tables do not hold up a commit.
func (r *receipts) checkSome(ctx context.Context) {
	left := 100
	for table := range r.unchecked {
		if left--; left < 0 {
			return
		}
		r.check(ctx, table)
	}
}

// check warns if a table lacks records that it had, and that the task will not read again.
func (r *receipts) check(ctx context.Context, table string) {
	noted := r.unchecked[table]
	passed := r.passedPositions(noted)
	delete(r.unchecked, table)
	if len(passed) == 0 {
		return
	}

	present := &progress{}
	t, err := r.task.catalog.Load(ctx, table, r.task.settings.ofTable(table).branch)
	if err == nil {
		present, err = readProgress(t, r.task.settings)
	}
	if err != nil && !errors.Is(err, tables.ErrNoSuchTable) {
		return // the table's writer meets the error too, and reports it
	}

	wasDropped := err != nil || noted.UUID != uuid.Nil && noted.UUID != t.Metadata().TableUUID()
	for tp, had := range passed {
		if !present.covers(tp, had.Next-1, had.History) {
			r.hasLost[table] = true
			if wasDropped {
				r.task.status.lacksEarlierRows(table, tp.Topic, fmt.Sprintf("it was dropped after offset %d of topic %s", had.Next-1, tp.Topic))
			} else {
				r.task.status.lostRecords(table, tp, had.Next-1)
			}
			os.Remove(r.path(table)) // the warning lasts, and must not come back once it is acknowledged
			return
		}
	}
}

// passedPositions returns for the task's partitions up to where a receipt has records that the task does not read again.
func (r *receipts) passedPositions(of receipt) map[connectapi.TopicPartition]position {
	passed := map[connectapi.TopicPartition]position{}
	for topic, marks := range of.Topics {
		for number, m := range marks {
			tp := connectapi.TopicPartition{Topic: topic, Partition: number}
			p := r.task.partitions[tp]
			if p == nil {
				continue
			}

			// Another task's receipt may be from before a reset of the offsets, so it says nothing of what was read since.
			next := p.start
			if r.isOwn[of.Table] {
				next = max(next, p.Next)
			}
			if next > 0 {
				passed[tp] = position{min(m.Next, next), m.History}
			}
		}
	}
	return passed
}
