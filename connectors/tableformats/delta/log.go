package delta

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

const (
	logFolder = "_delta_log"

	// These are the tags of a file, see logtables.File.
	rowBytesTag = "penstock.rowBytes"
	orderTag    = "penstock.order"
)

func commitName(number int64) string { return fmt.Sprintf("%020d.json", number) }

// tableLog is the logtables.Log of a Delta table.
type tableLog struct {
	folder, log filestore.Store
	properties  map[string]string // of a new table
	chain       chain
	lists       fileLists // of the staging table in the version that was loaded or committed last
	snapshot
}

// snapshot is what the actions up to one commit add up to.
type snapshot struct {
	commits      int64             // the number of the next one
	lastHash     [sha256.Size]byte // of the last one
	checkpointed int64             // the commits that the last checkpoint has

	protocol     *protocol
	metadata     *metadata
	files        map[fileID]*add
	tombstones   map[fileID]*remove
	transactions map[string]*transaction
	domains      map[string]*domain

	authorship

	needsCheckpoint bool // whatever the interval is

	version *logtables.Version // nil until it is needed
}

func newSnapshot() snapshot {
	return snapshot{
		files:        map[fileID]*add{},
		tombstones:   map[fileID]*remove{},
		transactions: map[string]*transaction{},
		domains:      map[string]*domain{},
	}
}

func (s *snapshot) apply(a *action) {
	s.version = nil
	if len(a.stateText()) > maxStateBytes {
		s.needsCheckpoint = true
	}

	switch {
	case a.CommitInfo[resetMember] == true:
		// Readers may have replayed other commits than the sink, and agree with it again from its checkpoint on. A sink that was
		// killed before that checkpoint reads this commit again, since no checkpoint has it.
		s.needsCheckpoint = true
	case a.Protocol != nil:
		s.protocol = a.Protocol
	case a.Metadata != nil:
		s.metadata = a.Metadata
	case a.Transaction != nil:
		s.transactions[a.Transaction.AppID] = a.Transaction
	case a.Domain != nil && a.Domain.IsRemoved:
		delete(s.domains, a.Domain.Name)
	case a.Domain != nil:
		s.domains[a.Domain.Name] = a.Domain
	case a.Add != nil:
		id := idOf(a.Add.Path, a.Add.Vector)
		s.files[id] = a.Add
		delete(s.tombstones, id)
	case a.Remove != nil:
		id := idOf(a.Remove.Path, a.Remove.Vector)
		s.tombstones[id] = a.Remove
		delete(s.files, id)
	}
}

const bytesPerFile, bytesPerTombstone = 1 << 10, 400 // in memory, without statistics and vectors

// MemoryBytes counts the files, the staged files and the tombstones.
func (l *tableLog) MemoryBytes() int64 {
	size := int64(len(l.tombstones))*bytesPerTombstone + l.lists.memoryBytes()
	for _, a := range l.files {
		if size += bytesPerFile + int64(len(a.Stats)); a.Vector != nil {
			size += int64(a.Vector.Size)
		}
	}
	return size
}

// Load reads the commits since the last call, or else the whole log.
func (l *tableLog) Load(ctx context.Context) (v *logtables.Version, err error) {
	const maxAttempts = 10
	for range maxAttempts {
		if v, err = l.load(ctx); !errors.Is(err, errOvertaken) {
			return v, err
		}
	}
	return nil, connectapi.Retry(err, 0)
}

func (l *tableLog) load(ctx context.Context) (_ *logtables.Version, err error) {
	if err = l.catchUp(ctx); err != nil {
		l.snapshot = newSnapshot()
	} else if err = l.checkChainIfDue(ctx); err == nil && l.version == nil {
		l.version, err = l.newVersion(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the Delta table %s: %w", l.folder.URL(), err)
	}
	return l.version, nil
}

func (l *tableLog) catchUp(ctx context.Context) error {
	isIntact, isOther, err := l.hasLastCommit(ctx)
	switch {
	case err != nil:
		return err
	case isIntact:
		return l.readCommits(ctx, 0)
	}

	before := l.metadata
	listed, err := l.startOver(ctx)
	if err == nil {
		err = l.readCommits(ctx, listed)
	}
	if err != nil {
		return err
	}

	if isSameTable := before != nil && l.metadata != nil && before.ID == l.metadata.ID; isSameTable {
		l.chain.isBroken = l.chain.isBroken || isOther
	} else if before != nil {
		l.chain = chain{grewAt: l.chain.grewAt}
	}
	return nil
}

// readCommits reads to the end of the log, which is known to have a number of commits.
func (l *tableLog) readCommits(ctx context.Context, listed int64) error {
	for {
		text, err := l.log.Read(ctx, commitName(l.commits))
		switch {
		case errors.Is(err, fs.ErrNotExist) && l.commits < listed:
			return fmt.Errorf("its log lacks version %d. Restore that file, or remove the table's folder", l.commits)
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil:
			return err
		}

		var traits commitTraits
		if err := parseCommit(text, func(a *action) { l.apply(a); traits.add(a) }); err != nil {
			return fmt.Errorf("version %d is damaged: %w. Restore that file, or remove the table's folder", l.commits, err)
		}
		l.noteAuthor(l.commits, traits)
		l.noteCommit(text)
	}
}

// noteCommit counts a commit whose actions are applied.
func (l *tableLog) noteCommit(text []byte) {
	l.commits, l.lastHash, l.chain.grewAt = l.commits+1, sha256.Sum256(text), time.Now()
}

func parseCommit(text []byte, visit func(*action)) error {
	for lines := json.NewDecoder(bytes.NewReader(text)); lines.More(); {
		var a action
		if err := lines.Decode(&a); err != nil {
			return err
		}
		visit(&a)
	}
	return nil
}

// hasLastCommit reports whether the log still has the commit that was read last. If not, it was cleaned or dropped, or another
// one has its number.
func (l *tableLog) hasLastCommit(ctx context.Context) (isIntact, isOther bool, err error) {
	if l.commits == 0 {
		return false, false, nil
	}
	text, err := l.log.Read(ctx, commitName(l.commits-1))
	if errors.Is(err, fs.ErrNotExist) {
		return false, false, nil
	}
	isIntact = sha256.Sum256(text) == l.lastHash
	return isIntact, !isIntact && l.lastHash != sha256.Sum256(nil), err
}

// startOver reads the newest checkpoint, if there is one. It returns how many commits the log has had.
func (l *tableLog) startOver(ctx context.Context) (commits int64, err error) {
	l.snapshot, l.chain.grewAt = newSnapshot(), time.Now()
	entries, err := l.log.List(ctx, "", "")
	if err != nil {
		return 0, err
	}
	for _, e := range entries {
		switch number, rest, isNumbered := splitName(e.Name); {
		case isNumbered && rest == "json":
			commits = number + 1
		case isNumbered && v2Checkpoint.MatchString(rest):
			return 0, unsupported("the feature v2Checkpoint")
		}
	}

	number, parts := newestCheckpoint(entries)
	for _, part := range parts {
		if err := l.readCheckpoint(ctx, part, l.apply); err != nil {
			return 0, fmt.Errorf("reading %s: %w", part, err)
		}
	}
	if parts == nil {
		return commits, nil
	}

	l.commits, l.checkpointed = number+1, number+1
	text, err := l.log.Read(ctx, commitName(number))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // without it, the next call starts over again
		return 0, err
	}
	l.lastHash = sha256.Sum256(text)
	return commits, l.noteAuthorsOfCheckpoint(ctx, text, entries)
}

// splitName returns the version in the name of a file of the log, and what follows its dot.
func splitName(name string) (number int64, rest string, isNumbered bool) {
	digits, rest, _ := strings.Cut(name, ".")
	number, err := strconv.ParseInt(digits, 10, 64)
	return number, rest, err == nil && len(digits) == 20
}

func (l *tableLog) newVersion(ctx context.Context) (_ *logtables.Version, err error) {
	v := &logtables.Version{LacksCommit: l.chain.isBroken || l.mayLackChanges()}
	if l.commits == 0 {
		l.lists = nil
		return v, nil
	}
	if l.protocol == nil || l.metadata == nil {
		return nil, errors.New("its log has no protocol or no metadata. Remove the table's folder")
	}
	if err := checkSupport(l.protocol, l.metadata); err != nil {
		return nil, err
	}
	if v.Columns, err = parseSchema(l.metadata.Schema); err != nil {
		return nil, err
	}

	if err := l.metadata.decode(keyProperty, &v.Key); err != nil {
		return nil, err
	}
	if v.Replica, err = l.readReplica(ctx); err != nil {
		return nil, err
	}
	if slices.Contains(v.KeyIndexes(), -1) { // somebody has replaced the schema
		v.Key = nil
	}
	v.AllowsVectors = l.metadata.isTrue(vectorsProperty) && slices.Contains(l.protocol.WriterFeatures, vectorsFeature)

	var unread []*add
	for _, a := range l.files {
		if a.file == nil {
			unread = append(unread, a)
		}
	}
	err = filestore.ForEach(unread, func(a *add) (err error) {
		a.file, err = l.fileOf(ctx, a, v.Columns)
		return err
	})
	if err != nil {
		return nil, err
	}

	v.Files = make(map[string]*logtables.File, len(l.files))
	for _, a := range l.files {
		v.Files[a.file.Path] = a.file
	}
	return v, nil
}

func (l *tableLog) fileOf(ctx context.Context, a *add, columns logtables.Columns) (_ *logtables.File, err error) {
	path, err := localPath(a.Path)
	if err == nil && a.Stats == "" {
		err = l.restoreStats(ctx, a, path, columns)
	}
	if err != nil {
		return nil, err
	}

	var stats struct {
		Rows int64 `json:"numRecords"`
	}
	_ = json.Unmarshal([]byte(a.Stats), &stats) // they are optional

	f := &logtables.File{Path: path, Size: a.Size, Rows: stats.Rows, Stats: a.Stats, Order: a.Tags[orderTag]}
	f.RowBytes, _ = strconv.ParseInt(a.Tags[rowBytesTag], 10, 64)
	if a.Vector != nil {
		if f.Deleted, err = a.Vector.read(ctx, l.folder); err != nil {
			return nil, fmt.Errorf("reading the deletion vector of %s: %w", f.Path, err)
		}
	}
	return f, nil
}
