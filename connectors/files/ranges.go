package files

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
)

// The readers of a load get the versions of a table's files from the task, and so need not list the folder. A range of a table with
// a key is a run of files in the order of their names. Other tables have pages (pages.go). A reader fails if a file is no longer
// the version that it was given (I3), and the task then defines the table again.
//
// Files that are added meanwhile are sent as inserts, which the targets apply after the ranges. If the table has a key, it does not
// matter whether a range has those files too. A table without a key applies only the inserts that were sent after its list of files
// was made.

const (
	// A reader gets the profiles of large files, until those have maxProfiledColumns in all. It makes the others again.
	minProfiledBytes   = 64 << 10
	maxProfiledColumns = 20_000

	// A history numbers the rows of each range in a block of maxRangeRows, and a range of names can't split a file. So a
	// table with a key is one range if a file of it has hugeFileBytes.
	maxRangeRows  = 1 << 26
	hugeFileBytes = 512 << 20
)

// sharedTable is a [table] as the task describes it to readers.
type sharedTable struct {
	Digest  string             `json:"digest"`
	Schema  tablestream.Schema `json:"schema"`
	InFiles tablestream.Schema `json:"in_files,omitzero"`
	InPaths []string           `json:"in_paths,omitempty"`
	Aliases filereader.Aliases `json:"aliases,omitempty"`
	Files   []sharedFile       `json:"files"`
}

// sharedFile has its paths as bytes, since they need not be UTF-8.
type sharedFile struct {
	Name    string `json:"name"`
	Path    []byte `json:"path"`
	Size    int64  `json:"size"`
	Version string `json:"version"`
	IsWhole bool   `json:"whole,omitempty"`
	Member  []byte `json:"member,omitempty"`
	Sheet   []byte `json:"sheet,omitempty"`

	Profile      *filereader.Profile `json:"profile,omitempty"`
	NeedsProfile bool                `json:"needs_profile,omitempty"` // its format has one, which is left out
	Pieces       []filereader.Piece  `json:"pieces,omitempty"`
}

func (t *table) share() sharedTable {
	shared := sharedTable{Digest: t.digest, InPaths: t.inPaths, Aliases: t.aliases}
	shared.Schema.Schema, shared.InFiles.Schema = t.schema, t.inFiles

	profiledColumns := 0
	for _, f := range t.files {
		file := sharedFile{Name: f.name, Path: []byte(f.Path), Size: f.Size, Version: f.Version, IsWhole: f.IsWhole}
		file.Member, file.Sheet = []byte(f.part.Member), []byte(f.part.Sheet)
		profile := t.profiles[f.version()].profile
		isNeeded := len(t.profiles[f.version()].pieces) > 1 || profile.IsGuess()
		if isNeeded || f.Size >= minProfiledBytes && profiledColumns < maxProfiledColumns {
			file.Profile, profiledColumns = profile, profiledColumns+len(t.schema.Fields())
		} else {
			file.NeedsProfile = profile != nil
		}
		file.Pieces = t.profiles[f.version()].pieces
		shared.Files = append(shared.Files, file)
	}
	return shared
}

// encode returns the table as compressed JSON, in a JSON string. So a message has room for a million files.
func (s sharedTable) encode() (json.RawMessage, error) {
	var packed bytes.Buffer
	out := gzip.NewWriter(&packed)
	if err := errors.Join(json.NewEncoder(out).Encode(s), out.Close()); err != nil {
		return nil, err
	}
	return json.Marshal(packed.Bytes())
}

func (s *sharedTable) decode(text json.RawMessage) error {
	var packed []byte
	if err := json.Unmarshal(text, &packed); err != nil {
		return err
	}

	in, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	return json.NewDecoder(in).Decode(s)
}

// table returns the table, without its rows.
func (s sharedTable) table(id sourcedb.TableID) *table {
	t := &table{id: id, digest: s.Digest, schema: s.Schema.Schema, inFiles: s.InFiles.Schema, inPaths: s.InPaths, aliases: s.Aliases}
	t.profiles = map[fileVersion]fileProfile{}

	for _, file := range s.Files {
		f := inboxFile{name: file.Name, part: filereader.Part{Member: string(file.Member), Sheet: string(file.Sheet)}}
		f.Entry = storage.Entry{Path: string(file.Path), Size: file.Size, Version: file.Version, IsWhole: file.IsWhole}
		t.files = append(t.files, f)
		t.profiles[f.version()] = fileProfile{profile: file.Profile, pieces: file.Pieces, isLeftOut: file.NeedsProfile}
	}
	return t
}

// DescribeRanges implements [sourcedb.RangeStream]. It pauses a table whose files are broken, or whose keys are not unique.
func (t *tables) DescribeRanges(id sourcedb.TableID, _ uint32) (json.RawMessage, error) {
	table := t.byID[id]
	if table == nil { // a survey has yet to find its files, or they are not settled
		return nil, sourcedb.ErrNotReady
	}

	err := t.describeInBackground(table)
	if err == nil {
		err = t.checkKeyInBackground(table)
	}

	switch {
	case err == nil:
		return table.share().encode()
	case errors.Is(err, sourcedb.ErrNotReady), errors.Is(err, storage.ErrChanged): // the next survey finds the change
	case t.ctx.Err() != nil, t.Classify(err) == sourcedb.Transient:
		return nil, err
	case isOfContent(err):
		t.pause(id, err, table.digest)
	default:
		t.replicas.Fail(id, 0, err, "")
	}
	return nil, sourcedb.ErrNotReady
}

// HasPassed implements [sourcedb.RangeStream].
func (t *tables) HasPassed(p sourcedb.Place) bool { return t.Place().Covers(p) }

// brokenTable is the message that a reader sends to the task when it finds an error in the files of a table.
type brokenTable struct {
	ID      sourcedb.TableID `json:"id"`
	Digest  string           `json:"digest"`
	Problem string           `json:"problem"`
}

// NoteRangeError implements [sourcedb.RangeStream]. It pauses the table until its files change.
func (t *tables) NoteRangeError(detail []byte) (isHandled bool) {
	var broken brokenTable
	if json.Unmarshal(detail, &broken) != nil {
		return false
	}

	table := t.byID[broken.ID]
	if table == nil || table.digest != broken.Digest {
		return false
	}
	t.pause(broken.ID, errors.New(broken.Problem), broken.Digest)
	return true
}

// rangeSession is the [sourcedb.RangeSession] of a folder. It has no transactions, since a version of a file does not change.
type rangeSession struct {
	settings *settings
	cdc      *cdc.Settings
	place    sourcedb.Place // at which the task had the files of the last scan
}

func (s *rangeSession) Open(_ context.Context, t sourcedb.RangeTable) (sourcedb.RangeScan, error) {
	if _, isLocal := s.settings.store.(storage.Local); isLocal {
		if _, err := os.Stat(s.settings.Folder); err != nil { // another worker may have the folder, and then gets the range
			return sourcedb.RangeScan{}, connectapi.Retry(fmt.Errorf("a worker can't read the folder: %w. Mount it on all workers", err), 0)
		}
	}

	var shared sharedTable
	if err := shared.decode(t.Details); err != nil {
		return sourcedb.RangeScan{}, fmt.Errorf("reading the list of the files of table %s: %w", t.ID, err)
	}

	table := shared.table(t.ID)
	rows, err := newRows(s.cdc, t.ID, table.schema)
	table.rows, s.place = rows, t.Place
	return sourcedb.RangeScan{Scan: rangeScan{scan{s.settings, table}, table.pages()}, Order: "name", Rows: 1}, err
}

func (s *rangeSession) Begin(context.Context, sourcedb.RangeScan) (sourcedb.Place, error) {
	return s.place, nil
}

func (s *rangeSession) BeginExact(context.Context, []sourcedb.RangeScan) (sourcedb.Place, error) {
	return s.place, nil
}

func (*rangeSession) End() error                          { return nil }
func (*rangeSession) Classify(err error) sourcedb.Failure { return classify(err) }
func (s *rangeSession) Close()                            { _ = s.settings.store.Close() } // it connects again when it is used

// rangeScan reads the files of a table by their names. A bound is the name of a file, and includes all its parts.
type rangeScan struct {
	scan
	pages [][]segment
}

func (s rangeScan) filesIn(c sourcedb.Chunk) []inboxFile {
	return slices.DeleteFunc(slices.Clone(s.table.files), func(f inboxFile) bool {
		return c.After != nil && f.name <= c.After[0] || c.Last != nil && f.name > c.Last[0]
	})
}

// NextBound ends a range with the file that fills cdc.ChunkBytes.
func (s rangeScan) NextBound(c sourcedb.Chunk, _ int) (sourcedb.Bound, error) {
	files := s.filesIn(c)
	if c.After == nil && slices.ContainsFunc(files, func(f inboxFile) bool { return f.Size >= hugeFileBytes }) {
		return nil, nil
	}
	slices.SortFunc(files, func(a, b inboxFile) int { return strings.Compare(a.name, b.name) })

	var size int64
	for _, f := range files {
		if size += f.Size; size >= cdc.ChunkBytes && f.name != files[len(files)-1].name {
			return sourcedb.Bound{f.name}, nil
		}
	}
	return nil, nil
}

func (s rangeScan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return s.ReadColumns(ctx, c, nil, emit)
}

// Table implements [sourcedb.ColumnScan].
func (s rangeScan) Table() *sourcedb.Table { return s.table.rows }

// ReadColumns implements [sourcedb.ColumnScan]. Without out, it encodes all rows.
func (s rangeScan) ReadColumns(ctx context.Context, c sourcedb.Chunk, out *sourcedb.ColumnOutput, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	rows, isWholeTable := 0, c.After == nil && c.Last == nil
	emitCounted := func(t *sourcedb.Table, row *sourcedb.Row) error {
		if rows++; rows > maxRangeRows && !isWholeTable {
			return fmt.Errorf("it has more than %d rows. Split it, or give the source the setting replica.loads: blocks", maxRangeRows)
		}
		return emit(t, row)
	}

	err := s.readSegments(ctx, s.segmentsIn(c), output{emitCounted, out})
	if isOfContent(err) {
		detail, _ := json.Marshal(brokenTable{ID: s.table.id, Digest: s.table.digest, Problem: err.Error()}) // texts always can be
		return &sourcedb.RangeError{Err: err, Detail: detail}
	}
	return err
}
