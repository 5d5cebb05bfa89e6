package source

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// With the full schema, the records that describe a table also have its [tablestream.Structure]. That is read from the catalog,
// which is ahead of the stream, so a constraint in it may refuse rows that are yet to be sent. A structure is therefore sent
// twice: at once with IsAhead, for the types that those rows may need, and again when the stream has reached the end that the
// log had after the read. Sinks create constraints only from the second one.
//
// A constraint that the source drops is thus never dropped in time. A sink whose row it refuses drops it by itself, and restores
// it with the next structure if that still has it. So a table that had changes is described again now and then.

// CodeSchemaUnreadable is the code of the condition which says that the full schema can't be read from the source.
const CodeSchemaUnreadable = "schema-unreadable"

const (
	catalogCheckInterval = 2 * time.Second
	redescribeInterval   = 30 * time.Second

	// After a look at the catalog, the task streams for idleFactor times as long before the next one.
	idleFactor = 20

	// The stream waits while structures are read, so a step reads only a limited number of tables.
	maxTablesPerStep = 200
)

// structurePhase says whether the change stream has caught up with the indexes and constraints that were last read for a table.
// They are read from the source's catalog, which is usually newer than the stream's position.
type structurePhase uint8

const (
	structureOutdated structurePhase = iota // the table has changed since, or none was read
	structureAhead
	structureAwaited // it is ahead, and the stream is on its way to an end of the log that is after the read
	structureReached
)

// tableStructure is what a source table knows of its structure.
type tableStructure struct {
	*tablestream.Structure // before the rules; nil until it is read
	phase                  structurePhase
}

// Structures keeps the structures of an engine's tables. It is nil without the full schema.
type Structures struct {
	db     Database
	rules  *rules.Set
	status *connectapi.Status

	tables  *Catalog
	streams *Streams
	reader  sourcedb.StructureReader

	hasBegun bool
	due      map[*sourceTable]bool // to be read
	missed   map[*sourceTable]bool // could not be read, and are due with the next check
	version  string                // of the catalog, before its last read
	checkAt  time.Time

	hasAhead  bool
	awaitedBy Log                  // nil unless some structures are awaited
	isReached func() (bool, error) // the end for which they wait

	children map[tablestream.Name][]*sourceTable // by the names of their parents in the source; nil if it is outdated

	written      map[*tableStream]bool // have had changes since redescribeAt was set
	redescribeAt time.Time
}

func newStructures(c Config, streams *Streams) *Structures {
	if c.Structures == nil {
		return nil
	}
	return &Structures{
		db:      c.Database,
		rules:   c.Settings.Rules,
		status:  c.Status,
		tables:  streams.tables,
		streams: streams,
		reader:  c.Structures,
		due:     map[*sourceTable]bool{},
		missed:  map[*sourceTable]bool{},
		written: map[*tableStream]bool{},
	}
}

// NoteAltered is called for a statement that renames a table, or that may change its indexes, constraints or defaults.
func (set *Structures) NoteAltered(name tablestream.Name) {
	if set == nil {
		return
	}
	if t := set.tables.byName[name]; t != nil {
		set.due[t] = true
	}
	for _, child := range set.childrenOf(name) {
		set.due[child] = true
	}
}

// noteRedefined is called when the stream has changed a table, which its structure then no longer describes.
func (set *Structures) noteRedefined(t *sourceTable) {
	if set != nil {
		t.structure.phase, set.due[t] = structureOutdated, true
	}
}

// checkSoon schedules a check of the catalog for the next step.
func (set *Structures) checkSoon() {
	if set != nil {
		set.checkAt = time.Time{}
	}
}

// step reads the structures that are due, and describes the tables whose structures the stream has reached. It reports whether
// none is ahead. It is called between two transactions.
func (set *Structures) step(s Log) (areReached bool, err error) {
	if set == nil {
		return true, nil
	}
	if err := set.readAtMost(maxTablesPerStep); err != nil {
		return false, err
	}
	set.redescribeWritten()

	if set.awaitedBy != nil && set.awaitedBy != s { // an end position is only valid for the stream that has found it
		set.awaitedBy, set.hasAhead = nil, true
	}
	if set.awaitedBy == nil && set.hasAhead {
		if err := set.awaitAhead(s); err != nil {
			return false, err
		}
	}
	if set.awaitedBy != nil {
		if isReached, err := set.isReached(); !isReached || err != nil {
			return false, err
		}
		set.reachAwaited()
	}
	return !set.hasAhead && len(set.due) == 0, nil
}

func (set *Structures) awaitAhead(s Log) (err error) {
	if set.isReached, err = s.FindEnd(); err != nil {
		return err
	}

	set.awaitedBy, set.hasAhead = s, false
	for _, t := range set.tables.bySerial {
		if t.structure.phase == structureAhead {
			t.structure.phase = structureAwaited
		}
	}
	return nil
}

func (set *Structures) reachAwaited() {
	set.awaitedBy = nil
	for _, t := range set.tables.live() {
		if t.structure.phase != structureAwaited {
			continue
		}

		t.structure.phase = structureReached
		set.describeTable(t)
		for _, key := range t.structure.ForeignKeys { // a sink that has the parent last creates the key then
			set.describeTable(set.tables.byName[key.Parent])
		}
	}
}

// describeTable schedules a Describe record for a table that the sinks know. The table may be nil.
func (set *Structures) describeTable(t *sourceTable) {
	if t != nil && t.stream != nil && t.stream.isSent {
		set.streams.describeLater(t.stream)
	}
}

func (set *Structures) redescribeWritten() {
	if len(set.written) == 0 || time.Now().Before(set.redescribeAt) {
		return
	}
	for s := range set.written {
		set.streams.describeLater(s)
	}
	clear(set.written)
}

// readDue reads the structures that may have changed. It only returns errors of the connection.
func (set *Structures) readDue() error { return set.readAtMost(math.MaxInt) }

// readAtMost is like readDue, but leaves the tables beyond a limit due.
func (set *Structures) readAtMost(limit int) error {
	if set == nil || len(set.due) == 0 && time.Now().Before(set.checkAt) {
		return nil
	}

	err := set.checkCatalog()
	if err == nil {
		err = set.read(limit)
	} else {
		maps.Copy(set.missed, set.due)
		clear(set.due)
	}
	if err != nil && set.db.IsTransient(err) {
		set.checkSoon()
		return err
	}

	c := connectapi.Condition{Code: CodeSchemaUnreadable, Severity: connectapi.SeverityWarning}
	switch {
	case err != nil:
		c.Message = fmt.Sprintf("the full schema can't be read, so the targets do not follow its changes: %.1000s", err)
	case len(set.missed) > 0:
		c.Severity = connectapi.SeverityInfo
		c.Message = fmt.Sprintf("the full schema of %d tables can't be read for now, since they are locked or the user lacks a "+
			"privilege, so the targets do not follow its changes", len(set.missed))
	default:
		set.status.Clear(c.Code, c.Subject)
		return nil
	}
	set.status.Set(c)
	return nil
}

// checkCatalog marks all tables as due if the catalog has changed. It does nothing before checkAt.
func (set *Structures) checkCatalog() error {
	began := time.Now()
	if began.Before(set.checkAt) {
		return nil
	}
	set.checkAt = began.Add(catalogCheckInterval)
	maps.Copy(set.due, set.missed)
	clear(set.missed)

	version, err := set.reader.CatalogVersion()
	set.postponeCheck(began)
	if err != nil || set.hasBegun && version == set.version {
		return err
	}

	set.version, set.hasBegun = version, true
	for _, t := range set.tables.bySerial {
		set.due[t] = true
	}
	return nil
}

// postponeCheck is called after some work on the catalog. With many tables, that work must not take all of the task's time.
func (set *Structures) postponeCheck(began time.Time) {
	set.checkAt = set.checkAt.Add(min(idleFactor*time.Since(began), time.Minute-time.Until(set.checkAt)))
}

// read reads up to limit structures that are due. It adds the tables that it can't read to missed.
func (set *Structures) read(limit int) error {
	var tables []*sourceTable
	for t := range set.due {
		if len(tables) == limit {
			break
		}

		delete(set.due, t)
		if !t.IsGone && t.stream != nil && !t.stream.isSilent {
			tables, set.missed[t] = append(tables, t), true
		}
	}
	if len(tables) == 0 {
		return nil
	}

	began := time.Now()
	structures, err := set.reader.ReadStructures(refsOf(tables))
	set.postponeCheck(began)

	for i, t := range tables[:len(structures)] {
		if structures[i] == nil {
			continue
		}
		delete(set.missed, t)

		isOther := !reflect.DeepEqual(structures[i], t.structure.Structure)
		if isOther {
			set.children = nil
			set.describeTable(t)
		}
		if isOther || t.structure.phase == structureOutdated {
			t.structure, set.hasAhead = tableStructure{structures[i], structureAhead}, true
		}
	}
	return err
}

// childrenOf returns the tables whose foreign keys refer to a table of the source. Some of them may be gone.
func (set *Structures) childrenOf(parent tablestream.Name) []*sourceTable {
	if set.children == nil {
		set.children = map[tablestream.Name][]*sourceTable{}
		for _, t := range set.tables.live() {
			for _, key := range cmp.Or(t.structure.Structure, &tablestream.Structure{}).ForeignKeys {
				if known := set.children[key.Parent]; len(known) == 0 || known[len(known)-1] != t {
					set.children[key.Parent] = append(known, t)
				}
			}
		}
	}
	return set.children[parent]
}

// dataFor returns the data of a record: the table's structure if the record is of a kind that has one, and otherwise data.
func (set *Structures) dataFor(s *tableStream, h *streamformat.Header, data []byte) []byte {
	switch {
	case set == nil:
	case h.Kind == streamformat.Changes:
		if len(set.written) == 0 {
			set.redescribeAt = time.Now().Add(redescribeInterval)
		}
		set.written[s] = true
	case h.Kind == streamformat.LoadBegin,
		h.Kind == streamformat.Describe && (h.Ranges == nil || h.Ranges.Step.IsBegin()):
		if structure := set.structureOf(s); structure != nil {
			return encodeWithinLimit(structure)
		}
	}
	return data
}

// encodeWithinLimit encodes a structure. If the result is too large for a record, it omits first the partitions and
// then the whole schema.
func encodeWithinLimit(s *tablestream.Structure) []byte {
	data := s.Encode()
	if len(data) <= tablestream.MaxStructureBytes {
		return data
	}

	reason := fmt.Sprintf("the description of the table has more than %d KiB", tablestream.MaxStructureBytes>>10)
	if s.Partitioning != nil {
		dropPartitions(s, reason)
		return encodeWithinLimit(s)
	}
	bare := tablestream.Structure{Table: s.Table, Dialect: s.Dialect, IsAhead: s.IsAhead}
	bare.Omit("the schema", reason)
	return bare.Encode()
}

// readSequences handles [cutovers.ReadSequences].
func (s *scanSession) readSequences(ctx context.Context, _ requests.None) (cutovers.Sequences, error) {
	e := s.engine
	if e.Structures == nil {
		return cutovers.Sequences{}, nil
	}

	return onTask(ctx, e, atOnce, func(context.Context, Log) (cutovers.Sequences, error) {
		tables := slices.DeleteFunc(e.Tables.live(), func(t *sourceTable) bool { return !isCopiedAlone(t) })
		all, err := e.Structures.reader.ReadSequences(refsOf(tables))

		var sequences []tablescan.Sequence
		for _, sequence := range all {
			t := e.Tables.byName[sequence.Table]
			if isCopiedAlone(t) && e.Structures.maskOf(t, sequence.Column) == "" {
				sequence.Table, sequence.Column = t.stream.name, e.rules.NameInStream(&t.Table, t.Find(sequence.Column))
				sequences = append(sequences, sequence)
			}
		}
		return cutovers.Sequences{Sequences: sequences}, err
	})
}
