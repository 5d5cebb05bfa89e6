package source

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"

	"go.mongodb.org/mongo-driver/v2/bson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// A pipeline loads a collection in ranges of its _id index, which any worker can read while the task follows the change stream.
//
// A range has no transaction and takes no lock. It reads what a majority has at or after the cluster time at which it begins, so
// it may also see later changes. The stream repeats those, and no failover can undo them.

// DescribeRanges implements [sourcedb.RangeStream]. It names the replica set.
func (s *stream) DescribeRanges(sourcedb.TableID, uint32) (json.RawMessage, error) {
	return json.Marshal(s.position.setID)
}

// HasPassed implements [sourcedb.RangeStream].
func (s *stream) HasPassed(p sourcedb.Place) bool {
	at, _ := timeOfPlace(p)
	return s.hasRead(at)
}

// NoteRangeError implements [sourcedb.RangeStream]. No error of this connector has details.
func (s *stream) NoteRangeError([]byte) bool { return false }

// placeOf returns the place after so many events with a cluster time.
func placeOf(at bson.Timestamp, events uint32) sourcedb.Place {
	return sourcedb.Place{Log: "oplog", File: at.T, Offset: uint64(at.I)<<32 | uint64(events)}
}

// timeOfPlace is the reverse of placeOf.
func timeOfPlace(p sourcedb.Place) (at bson.Timestamp, events uint32) {
	return bson.Timestamp{T: p.File, I: uint32(p.Offset >> 32)}, uint32(p.Offset)
}

// openScanner returns the session in which a worker reads ranges.
func openScanner(_ context.Context, cfg Config) (connectapi.Scanner, error) {
	s, err := newSettings(cfg.Raw)
	if err != nil {
		return nil, err
	}

	ranges := s.driver.NewSession(func(ctx context.Context, _ *cdc.Status) (sourcedb.RangeSession, error) {
		d, err := s.connect()
		if err != nil {
			return nil, err
		}

		session := &rangeSession{deployment: d, ctx: ctx}
		if session.identity, err = d.identify(ctx); err != nil {
			session.Close()
			return nil, err
		}
		return session, nil
	}, nil)
	return cdc.WithPlans(ranges, s.openPlanner), nil
}

// rangeSession is the [sourcedb.RangeSession].
type rangeSession struct {
	deployment
	ctx      context.Context
	identity identity
}

func (s *rangeSession) Close() { server.Disconnect(s.client) }

func (s *rangeSession) Classify(err error) sourcedb.Failure { return classify(err) }

func (s *rangeSession) End() error { return nil }

func (s *rangeSession) Open(ctx context.Context, t sourcedb.RangeTable) (none sourcedb.RangeScan, _ error) {
	var setID string
	if err := json.Unmarshal(t.Details, &setID); err != nil {
		return none, err
	}
	if setID != "" && s.identity.setID != "" && setID != s.identity.setID {
		return none, sourcedb.ErrOtherLog
	}

	c, err := s.newCollection(t.ID, connectapi.StringSchema)
	if err != nil {
		return none, err
	}

	streamed, events := timeOfPlace(t.Place)
	if events == 0 && streamed.I > 0 { // the server may not have reached that time yet
		streamed.I--
	}
	opened := &rangeScan{scan: scan{ctx: s.ctx, deployment: s.deployment, collection: c, filter: bson.M{}}, streamed: streamed}
	opened.after, err = s.clusterTime(ctx)
	return sourcedb.RangeScan{Scan: opened, Order: "_id", Rows: s.chunkRows(ctx, t.ID)}, err
}

// Begin notes which collection has the name. If another one has taken it before, the stream tells so before the place.
func (s *rangeSession) Begin(ctx context.Context, opened sourcedb.RangeScan) (none sourcedb.Place, err error) {
	r := opened.Scan.(*rangeScan)
	if r.uuid, err = s.uuidOf(ctx, r.collection.table.ID); err != nil {
		return none, err
	}
	if r.after, err = s.clusterTime(ctx); err != nil {
		return none, err
	}

	if r.after.Before(r.streamed) {
		return none, &sourcedb.WaitError{Reason: "the server has yet to reach the position of the change stream"}
	}
	return placeOf(r.after, 0), nil
}

func (s *rangeSession) BeginExact(context.Context, []sourcedb.RangeScan) (sourcedb.Place, error) {
	return sourcedb.Place{}, errors.New("a collection can't be loaded without a key. Keep _id in its rule")
}

// rangeScan is the [sourcedb.Scan] of a rangeSession.
type rangeScan struct {
	scan
	streamed bson.Timestamp // the stream had read no later event when the load began
	uuid     []byte         // of the collection, when the range began
}

// Read checks the collection at the first document. From then on, the server ends the cursor if the collection is replaced.
func (s *rangeScan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	const namespaceNotFound, queryPlanKilled = 26, 175

	isChecked := false
	err := s.scan.Read(ctx, c, func(t *sourcedb.Table, row *sourcedb.Row) error {
		if !isChecked {
			uuid, err := s.deployment.uuidOf(ctx, t.ID)
			if err != nil {
				return err
			}
			if isChecked = true; !bytes.Equal(uuid, s.uuid) {
				return tablescan.ErrChanged
			}
		}
		return emit(t, row)
	})

	if server.HasCode(err, namespaceNotFound) || server.HasCode(err, queryPlanKilled) {
		err = tablescan.ErrChanged
	}
	if s.deployment.isCopy() && errors.Is(err, tablescan.ErrChanged) { // no event will tell of that
		return errReplacedInCopy
	}
	return err
}
