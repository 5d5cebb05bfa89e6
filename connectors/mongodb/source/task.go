package source

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// codeLogLost is that of the condition after a snapshot has taken the place of changes that the oplog no longer had.
const codeLogLost = "log-lost"

// position is where the change stream goes on.
type position struct {
	time   bson.Timestamp // zero: the task has no position
	token  bson.Raw       // nil: the events at that time have yet to be read
	events uint32         // how many with that time were read
	setID  string         // see identity
}

// advance moves the position to a token.
func (p *position) advance(token bson.Raw, at bson.Timestamp) {
	if p.token = token; at != p.time {
		p.time, p.events = at, 0
	}
}

// timeOf returns the cluster time with which a resume token begins.
func timeOf(token bson.Raw) (bson.Timestamp, error) {
	const timestampType, digits = "82", 16
	data, _ := token.Lookup("_data").StringValueOK()
	if len(data) < len(timestampType)+digits || data[:len(timestampType)] != timestampType {
		return bson.Timestamp{}, errors.New("a resume token is not in the format of MongoDB 4.2 and later")
	}
	n, err := strconv.ParseUint(data[len(timestampType):][:digits], 16, 64)
	return bson.Timestamp{T: uint32(n >> 32), I: uint32(n)}, err
}

// task is the [cdc.Database].
type task struct {
	deployment
	driver   *cdc.Driver
	replicas *cdc.Replicator // nil without replica.enabled
	head     *cdc.SourceHead
	source   *connectapi.Schema
	ctx      context.Context // of the connection

	byID     map[sourcedb.TableID]*collection // nil for one that is not captured
	position position
	state    cdc.SnapshotState
}

func open(ctx context.Context, cfg Config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	s, err := newSettings(cfg.Raw)
	if err != nil {
		return nil, err
	}
	t, err := newTask(s, host)
	if err != nil {
		return nil, err
	}

	t.driver.Start(ctx)
	return t.driver, nil
}

func newTask(s *settings, host connectapi.SourceContext) (*task, error) {
	t := &task{
		deployment: deployment{settings: s},
		head:       cdc.NewSourceHead("mongodb", s.Prefix),
		byID:       map[sourcedb.TableID]*collection{},
		state:      cdc.NewSnapshotState(),
	}
	t.source = sourceSchema(t.head)

	if err := t.readOffset(host.Committed()[s.driver.Partition()]); err != nil {
		return nil, fmt.Errorf("the committed offset can't be read: %w. Correct or delete it", err)
	}
	if s.SnapshotMode == "always" {
		t.forgetPosition()
	}

	t.driver = cdc.NewDriver(host, s.driver, t, cdc.Options{
		Connector:     "mongodb",
		Address:       "MongoDB",
		State:         &t.state,
		ReadsRanges:   true,
		MaxRetries:    s.MaxRetries,
		SnapshotsOnly: s.SnapshotMode == "initial_only",
	})
	t.replicas = t.driver.Replicator()
	return t, nil
}

func (t *task) readOffset(offset connectapi.Offset) error {
	if offset == "" {
		return nil
	}
	fields, err := offset.Fields()
	if err := errors.Join(err, t.state.Decode(offset, nil)); err != nil {
		return err
	}
	if fields["initsync"] == true && !t.state.IsInFirstSnapshot() { // Debezium was interrupted in its snapshot
		return nil
	}

	p := &t.position
	events, _ := offset.Int64("penstock_events")
	p.setID, _ = offset.Text("penstock_set")
	p.events = uint32(events)

	if text, _ := offset.Text("resume_token"); text != "" {
		if p.token, err = base64.StdEncoding.DecodeString(text); err != nil || p.token.Validate() != nil {
			p.token, _ = bson.Marshal(bson.M{"_data": text}) // as older releases of Debezium have stored it
		}
		p.time, err = timeOf(p.token)
		return err
	}

	second, _ := offset.Int64("sec")
	increment, _ := offset.Int64("ord")
	if p.time = (bson.Timestamp{T: uint32(second), I: uint32(max(increment, 0))}); second <= 0 {
		return errors.New("it has neither resume_token nor sec")
	}
	return nil
}

func (t *task) forgetPosition() { t.position, t.state = position{}, t.state.Cleared() }

// Checkpoint implements [cdc.Log].
func (t *task) Checkpoint() cdc.Checkpoint {
	p := t.position
	if p.time.IsZero() {
		return cdc.Checkpoint{}
	}

	fields := []any{"sec", int64(p.time.T), "ord", int64(p.time.I), "penstock_events", int64(p.events), "penstock_set", p.setID}
	if p.token != nil {
		fields = append(fields, "resume_token", base64.StdEncoding.EncodeToString(p.token))
	}
	if t.state.IsInFirstSnapshot() {
		fields = append(fields, "initsync", true)
	}
	return cdc.Checkpoint{Offset: t.state.Encode(nil, fields...)}
}

// Position implements [cdc.Log].
func (t *task) Position() string {
	at := t.position.time
	return fmt.Sprintf("%s #%d", time.Unix(int64(at.T), 0).UTC().Format(time.RFC3339), at.I)
}

// Place implements [sourcedb.Placer].
func (t *task) Place() sourcedb.Place {
	p := t.position
	if p.time.IsZero() {
		return sourcedb.Place{}
	}
	return placeOf(p.time, p.events)
}

// Connect implements [cdc.Database].
func (t *task) Connect(ctx context.Context) error {
	d, err := t.connect()
	t.client, t.ctx = d.client, ctx
	return err
}

// Disconnect implements [cdc.Database].
func (t *task) Disconnect() { server.Disconnect(t.client) }

// Classify implements [cdc.Database].
func (t *task) Classify(err error) sourcedb.Failure { return classify(err) }

func classify(err error) sourcedb.Failure {
	switch {
	case errors.Is(err, errStreamEnded):
		return sourcedb.Outdated
	case connectapi.KindOf(server.Classify(err)) == connectapi.Transient, connectapi.IsUnreachable(err):
		return sourcedb.Transient
	}
	return sourcedb.Fatal
}

// Tables implements [cdc.Catalog].
func (t *task) Tables() ([]sourcedb.TableID, error) { return t.listCaptured(t.ctx, collectionType) }

// EstimateRows implements [cdc.Catalog].
func (t *task) EstimateRows(id sourcedb.TableID) (int64, error) {
	count, _ := t.measure(t.ctx, id)
	return count, nil
}

// EstimateSize implements [sourcedb.SizeEstimator].
func (t *task) EstimateSize(id sourcedb.TableID) (tablescan.Size, error) {
	count, size := t.measure(t.ctx, id)
	return tablescan.Size{Rows: count, Bytes: count * size}, nil
}

// errReplaced is for a new replica set. Its oplog begins after the position, and MongoDB would resume there without an error.
var errReplaced = errors.New("the replica set is not the one that the offset is from")

func (t *task) checkIdentity(ctx context.Context) error {
	id, err := t.identify(ctx)
	p := &t.position
	if isOtherSet := id.setID != "" && p.setID != "" && id.setID != p.setID; isOtherSet || id.keySecond > p.time.T {
		return errReplaced
	}
	p.setID = cmp.Or(id.setID, p.setID)
	return err
}

// Recover implements [cdc.Recoverer]. It begins again with a snapshot if the oplog lacks the task's position.
func (t *task) Recover(ctx context.Context, err error) error {
	const tokenNotFound, historyLost, tooLarge = 280, 286, 10334
	isReplaced := errors.Is(err, errReplaced) || server.HasCode(err, tokenNotFound)
	switch {
	case cdc.IsLoss(err):
		return err
	case server.HasCode(err, tooLarge):
		return fmt.Errorf("an event after %s has more than the 16 MiB that MongoDB can send. Set capture.mode=change_streams, "+
			"or delete the offsets for a new snapshot: %w", t.Position(), err)
	case !isReplaced && !server.HasCode(err, historyLost):
		if classify(err) == sourcedb.Fatal {
			return server.Classify(err)
		}
		return err
	}

	reason := "the resume token of " + t.Position() + " has expired, since the oplog no longer reaches back to it"
	if isReplaced {
		reason = "the replica set was replaced or restored, and its oplog lacks the position " + t.Position()
	}

	switch {
	case t.replicas != nil:
		if isReplaced {
			if isAccepted, err := t.replicas.AwaitAcceptance(ctx, reason); !isAccepted {
				return err
			}
		}
		t.replicas.LoseLog(reason)
	case t.SnapshotMode == "when_needed":
		t.driver.Status().Set(connectapi.Condition{
			Code:     codeLogLost,
			Severity: connectapi.SeverityDataLoss,
			Message: reason + ". All collections are read again, but sinks keep the documents that were deleted meanwhile. To remove " +
				"those, run " + cdc.SnapshotCommand(t.settings.driver.ConnectorName(), cdc.AllTables) + " --replace",
			Remedy: connectapi.Remedy{Action: connectapi.ActionRebuildFromSnapshot},
		})
	default:
		return connectapi.ConfigErrorf("snapshot.mode", "%s. Set snapshot.mode=when_needed to read all collections again, "+
			"and let the oplog keep more", reason)
	}
	t.forgetPosition()
	return nil
}
