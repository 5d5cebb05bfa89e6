package mysql

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/childkeys"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/history"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/validation"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// task captures the changes of one server. It is the [cdc.Database] of its driver, to whose goroutine its
// state belongs.
type task struct {
	settings  *config.Settings
	host      connectapi.SourceContext
	log       *slog.Logger
	replicaID uint32
	source    *sourceFormat
	driver    *cdc.Driver
	out       *cdc.Writer
	status    *relational.Status
	replicas  *cdc.Replicator // nil without replica.enabled

	conn    *server.Conn // for all but the log and views; replaced after each failure
	offset  offsets.Offset
	tables  *captures.Tables
	history *history.Topic

	estimates     rowEstimates
	unreadRenames unreadRenames

	definedCatalog *schema.Catalog                        // see defineCatalog
	foreignKeys    map[schema.TableID][]schema.ForeignKey // that change rows; nil if the binlog has those rows
	deniedTables   []schema.TableID                       // whose foreign keys the user may not read
	linkedTables   map[schema.TableID]bool                // the children and parents in foreignKeys

	childKeys      *childkeys.Store // nil while it is closed, or not needed
	hadChildKeys   bool
	childReads     childReads
	unkeptChildren map[schema.TableID]bool // that the last read has found to lack a usable key, or has failed to read

	schemaChanges   int64 // that were read from the log
	retentionReadAt time.Time

	isNew bool // the task has begun without an offset, and has not looked for an earlier history yet

	damagedAt binlog.Position // where the offset stood when the log last could not be read

	// snapshotThreads is snapshot.max.threads, or less while the server has too few connections for a snapshot.
	snapshotThreads int

	skipReason string // why the next stream may skip transactions, see noteSkippedTransactions
}

// open connects once, so that a task with a wrong configuration fails at its start, and then starts the work.
func open(ctx context.Context, cfg Config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	s, err := config.New(cfg.Raw)
	if err != nil {
		return nil, err
	}
	conn, err := server.Connect(ctx, &s.Connection)
	if server.IsTransient(err) && s.Retries < 0 {
		return nil, connectapi.NotConnectedError(err) // the worker then tries without limit
	}
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	if err := errors.Join(validation.CheckLogSettings(s, conn), validation.CheckReplicaID(s, conn)); err != nil {
		return nil, err
	}
	t := newTask(s, host, conn)
	if err := t.loadOffset(conn); err != nil {
		return nil, err
	}

	t.driver.Start(ctx)
	return closingTask{t.driver, t}, nil
}

func newTask(s *config.Settings, host connectapi.SourceContext, conn *server.Conn) *task {
	name := s.ConnectorKind(conn.Flavor())
	t := &task{
		settings:  s,
		host:      host,
		log:       host.Log(),
		replicaID: uint32(s.ServerID),
		source:    newSourceFormat(name, s.Prefix),

		unkeptChildren: map[schema.TableID]bool{},
	}
	t.driver = cdc.NewDriver(host, s.Settings.Settings, t, cdc.Options{
		Connector:       name,
		Address:         s.Connection.Address(),
		State:           &t.offset.SnapshotState,
		SendsCommits:    s.Consistency == streamspec.Transactional,
		SnapshotsOnly:   !s.Streams,
		MaxRetries:      s.Retries,
		MaxRetryWait:    s.RetryWait,
		ReadsRanges:     true,
		Counters:        []string{conditions.SkippedEvents, conditions.ReplacedValues, conditions.UnloggedChanges},
		ReadsStructures: s.ReplicaSchema == streamspec.FullSchema,
	})
	t.out, t.status = t.driver.Writer(), &relational.Status{Status: t.driver.Status(), Connector: s.ConnectorName()}
	t.replicas, t.status.IsReplica = t.driver.Replicator(), s.IsReplica
	t.tables = captures.NewTables(s, conn.Dialect, t.source.schema, t.driver, t.status)
	t.history = history.New(s, t.out, &t.offset)
	t.snapshotThreads = s.SnapshotThreads

	if t.replicaID == 0 {
		const lowestRandomID = 1 << 20 // people choose small numbers
		t.replicaID = lowestRandomID + rand.Uint32N(1<<31)
	}
	return t
}

func (t *task) loadOffset(conn *server.Conn) (err error) {
	stored := t.host.Committed()[t.settings.Partition()]
	t.offset, err = offsets.Decode(stored, conn.ParseGTIDs)
	t.isNew = stored == ""

	switch {
	case t.settings.SnapshotMode == "always" || t.offset.HasUnfinishedSnapshot:
		t.forgetOffset()
	case err != nil:
		return fmt.Errorf("reading the stored offset %.500s: %w; %s", stored, err, t.settings.NewSnapshotAdvice())
	case stored == "" && t.settings.RecoversHistory && !t.settings.IsReplica && t.settings.SnapshotMode != "configuration_based":
		return cdc.InvalidValue("snapshot.mode", t.settings.SnapshotMode, "the connector has no offset to recover from")
	case t.offset.HasUnfinishedIncremental:
		t.status.ShowDebeziumsSnapshot()
	}

	return t.noteTableLists(conn)
}

// forgetOffset makes the task begin with a first snapshot.
func (t *task) forgetOffset() {
	t.closeChildKeys()
	t.childReads.close()
	t.unreadRenames, t.childReads, t.foreignKeys = unreadRenames{}, childReads{}, nil
	t.offset = offsets.Offset{Extension: offsets.Extension{SnapshotState: t.offset.Cleared(), DueSnapshots: t.offset.DueSnapshots}}
}

// Connect implements [cdc.Database].
func (t *task) Connect(ctx context.Context) (err error) {
	if t.conn, err = server.Connect(ctx, &t.settings.Connection); err != nil {
		return err
	}

	// The server may have been restarted with other settings, or be another one.
	if err := validation.CheckLogSettings(t.settings, t.conn); err != nil {
		t.conn.Close()
		return err
	}
	t.measureRetention()
	return nil
}

// Disconnect implements [cdc.Database].
func (t *task) Disconnect() {
	t.childReads.close()
	t.childReads, t.foreignKeys = childReads{}, nil // the next connection may be to another server
	clear(t.unkeptChildren)
	t.conn.Close()
}

// Classify implements [cdc.Database].
func (t *task) Classify(err error) sourcedb.Failure {
	return classify(err)
}

func classify(err error) sourcedb.Failure {
	switch {
	case errors.Is(err, errSchemaChanged), errors.Is(err, errDamaged):
		return sourcedb.Outdated
	case server.Code(err) == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG: // the check of the offset may find out why
		return sourcedb.Unclear
	case errors.Is(err, binlog.ErrChecksum): // outside the stream, such as in a search of the log
		return sourcedb.Unclear
	case server.IsTransient(err), errors.Is(err, errReplicaBehind):
		return sourcedb.Transient
	}
	return sourcedb.Fatal
}

// Recover implements [cdc.Recoverer]. It begins a new snapshot after the log was lost, if the configuration allows that.
func (t *task) Recover(ctx context.Context, err error) error {
	lost, isLost := errors.AsType[*lostLogError](err)
	isInSnapshot := t.offset.Position.File == "" || len(t.offset.ConsistentJobs) > 0

	switch {
	case isLost && t.replicas != nil:
		return t.recoverReplicas(ctx, lost)
	case isLost && t.settings.SnapshotsIfLogIsLost:
		t.log.Warn("the binlog no longer has the changes after the offset, so a new snapshot is taken. "+
			"Rows that were deleted in between get no event", "reason", lost.reason)
		t.status.ShowTaskLoss(relational.CodeLogLost, relational.Rebuild,
			"the binlog after %s was lost, so a new snapshot was taken. "+deletedRowsStay, lost.position)
		t.forgetOffset()
		return nil

	case server.Code(err) == mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR:
		return fmt.Errorf("%w. To see the GRANT that is missing, run penstock doctor", err)

	case isInSnapshot && server.IsOutOfConnections(err) && t.snapshotThreads > 1:
		t.snapshotThreads /= 2 // the snapshot's own readers may be what has used up the limit
		t.log.Warn("the server allows too few connections for snapshot.max.threads, so the snapshot has fewer threads",
			"threads", t.snapshotThreads)
	}
	return err
}

// Tables implements [cdc.Catalog].
func (t *task) Tables() ([]sourcedb.TableID, error) {
	return t.tablesWhere(t.settings.IsCaptured)
}

func (t *task) tablesWhere(matches func(schema.TableID) bool) ([]sourcedb.TableID, error) {
	ids, err := t.conn.Tables(matches)

	var tables []sourcedb.TableID
	for _, id := range ids {
		tables = append(tables, schema.ToCDC(id))
	}
	return tables, err
}

// Checkpoint implements [cdc.Log].
func (t *task) Checkpoint() cdc.Checkpoint {
	if t.childKeys != nil {
		t.childKeys.Checkpoint()
	}
	return cdc.Checkpoint{Offset: t.offset.Stored(), IsPartial: t.offset.Partial.Rows > 0}
}

// Position implements [cdc.Log].
func (t *task) Position() string {
	return t.offset.Describe()
}

// Exec implements [cdc.Executor].
func (t *task) Exec(statement string) error {
	switch err := t.conn.UnlessLocked(func() error { return t.conn.Exec(statement) }); {
	case err == nil, errors.Is(err, mysql.ErrBadConn):
		return err
	case errors.Is(err, server.ErrLocked):
		return &sourcedb.WaitError{Reason: err.Error(), Pause: lockedPause}
	default:
		return &sourcedb.WaitError{Reason: err.Error()}
	}
}
