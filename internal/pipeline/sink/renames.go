package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Each name of a table has its own topic. A rename ends the records of the former name with a Drop that has MovedTo, and the
// definitions under the new name have FormerTopic. The two topics are read in any order, and perhaps by different tasks, which
// share nothing but the table's stored state. So that state hands the table over:
//
//   - The task of the former name stores MovedTo when it reaches the rename. It also does so if it skips the records of that
//     name, since no later task would read the rename again. The table then has a gap.
//   - The task of the new name waits for MovedTo, and renames the table. It stops waiting if the state shows that the table has
//     gone on under the former name, as when the source has given that name to another table.
//
// A table that returns to an earlier name is handed over in the same way. Its state remembers where it has left that topic.

var (
	errRenamePending = errclass.Reclassify(errclass.Waiting, errors.New("it waits for the last changes under its former name"))
	errReturnPending = errclass.Reclassify(errclass.Waiting, errors.New("it waits for the changes under its other name"))
)

// These are the causes of the gap that a rename can leave.
const (
	causeOfListedRename   = "it was renamed while the target's list of tables had only one of its names"
	causeOfUnorderedNames = "it was renamed, and the target has not taken all changes under both names in their order"
)

// followsRename reports whether a record is the first in the topic of a new name. Its table needs the records of the former name
// first.
func followsRename(origin connectapi.Origin, r *streamformat.Record) bool {
	return origin.Offset == 0 && r.Definition.FormerTopic != ""
}

// positionOf returns the last position in a record. That of a damaged record does not matter, since its table fails on it.
func positionOf(r *streamformat.Record) streamformat.Position {
	position, _ := r.LastPosition()
	return position
}

// followRename is called before an open table takes a record. It takes the table of a former name over if the record calls for
// that.
func (d *dispatcher) followRename(ctx context.Context, t *topic, origin connectapi.Origin, r *streamformat.Record) (err error) {
	if r.Definition.FormerTopic == "" {
		return nil
	}
	mayWait := func() bool {
		t.waitsFrom = cmp.Or(t.waitsFrom, time.Now())
		return time.Since(t.waitsFrom) < patience
	}

	if t.replica.table.returnsWith(origin, r) && mayWait() {
		return errReturnPending
	}
	if !t.replica.table.mayHaveFormerTable() {
		return nil
	}
	if d.transactions.mustWait(t) {
		return d.transactions.admit(t, r)
	}
	err = t.replica.schema.takeOver(ctx, origin, r, mayWait())

	// The table that has the wanted name has not handed it over. So the replica is opened again as if there had been no rename,
	// which chooses another name.
	if err == nil && t.replica.table.awaitsName {
		unrenamed := *r.Definition
		unrenamed.FormerTopic = ""
		if t.replica, err = d.openReplica(ctx, t, origin, &unrenamed); err == nil {
			err = t.replica.schema.takeOver(ctx, origin, r, false)
		}
	}

	// The rename may have taken effect despite an error. The replica is discarded, so that the next attempt inspects the target
	// again.
	if err != nil {
		t.replica = nil
	}
	return err
}

// mayHaveFormerTable reports whether the next record may continue a table that still has another name.
func (t *storedTable) mayHaveFormerTable() bool {
	return t.awaitsName || !t.exists && (t.state.Offset == tablestate.UnknownOffset || t.state.IsDropped)
}

// returnsWith reports whether a record gives a table with past rows its name back before the topic of the other name has taken
// it over. If the table went on at once, it would lack the changes under that name.
func (t *storedTable) returnsWith(origin connectapi.Origin, r *streamformat.Record) bool {
	awaitsHandOver := t.stored.MovedTo != "" && t.shared == nil && !t.catalog.ignores(r.Definition.FormerName)
	return awaitsHandOver && t.stored.KeepsPastRows() && origin.Offset >= t.state.Offset && t.isRenamedBackBy(r)
}

// isRenamedBackBy reports whether a later record in the topic of a renamed table is of the same table of the source.
func (t *storedTable) isRenamedBackBy(r *streamformat.Record) bool {
	s, d := &t.state, r.Definition
	isSameTable := d.FormerTopic == s.MovedTo || d.FormerTopic != "" && s.Live != nil && s.Live.Epoch == d.Epoch
	return isSameTable && positionOf(r).Compare(s.Position) >= 0
}

// keepName is called with each record that a table takes. If the table goes on after a rename that it has not followed, its state
// says so, or the topic of the other name would wait for good.
func (t *storedTable) keepName(r *streamformat.Record) {
	s := &t.state
	if s.MovedTo == "" || r.Kind == streamformat.Drop || r.Definition.IsProvisional || s.IsPast(positionOf(r)) {
		return
	}

	if t.isRenamedBackBy(r) {
		s.NoteLeft(tablestate.LeftTopic{Topic: s.MovedTo, Offset: tablestate.UnknownOffset})
		t.noteGap("it was renamed and renamed back, and the target has not taken the changes in between")
	}
	s.NamedAt = positionOf(r)
}

// handOver is what the record of a new name does with the table of a former one.
type handOver int

const (
	leaveFormer    handOver = iota // the table stays, and the new name gets a load
	awaitFormer                    // the table has yet to take its last records
	takeFormer                     // the table is renamed
	takeIncomplete                 // the table is renamed and resynced, since it lacks records
)

// takeOver renames the table of a former name, if that has all changes up to the source's rename. If the former table can't be
// taken over, it stays, and the new name gets a load.
func (sc *schemaChanger) takeOver(ctx context.Context, origin connectapi.Origin, r *streamformat.Record, mayWait bool) error {
	d := r.Definition

	// The earlier names are inspected first. A table moves from those to the former name, so it can't be missed in between.
	isUnderWay, err := sc.hasEarlierName(ctx, origin, r)
	if err != nil {
		return err
	}

	for _, name := range sc.designer.TableNames(d.FormerName) {
		former, err := sc.catalog.inspect(ctx, name)
		if err != nil {
			return err
		}

		switch decision := sc.decideHandOver(former, origin, r); {
		case decision == leaveFormer:
		case decision != awaitFormer:
			return sc.renameFormer(ctx, former, origin, r, decision)
		case mayWait:
			return errRenamePending
		case former.state.KeepsPastRows():
			// The wait has lasted long, but a table with past rows keeps waiting. A new table would lack the changes until its
			// load (I7).
			return holdChanges(fmt.Errorf("it waits for the last changes under its former name %s", d.FormerName))
		case sc.catalog.isSameName(name, sc.table.name):
			return sc.renameFormer(ctx, former, origin, r, takeIncomplete)
		}
	}

	if mayWait && (sc.table.awaitsName || isUnderWay) {
		return errRenamePending
	}
	return nil
}

// hasEarlierName reports whether the source has renamed a table several times, and its past rows have yet to reach the name
// before the last rename.
func (sc *schemaChanger) hasEarlierName(ctx context.Context, origin connectapi.Origin, r *streamformat.Record) (bool, error) {
	d := r.Definition
	if sc.cfg.Mode == replica.Mirror || sc.catalog.ignores(d.FormerName) {
		return false, nil
	}

	for _, earlier := range d.EarlierNames {
		for _, name := range sc.designer.TableNames(earlier) {
			t, err := sc.catalog.inspect(ctx, name)
			if err != nil {
				return false, err
			}

			_, hasLeft := t.state.LeftAt(origin.Topic, origin.History)
			mayMove := t.mayHandOverName() && !t.state.IsPast(positionOf(r))
			if mayMove && (origin.Offset == 0 || hasLeft) {
				return true, nil
			}
		}
	}
	return false, nil
}

// decideHandOver returns what a record under a new name does with a table that has the former one.
func (sc *schemaChanger) decideHandOver(former *storedTable, origin connectapi.Origin, r *streamformat.Record) handOver {
	s, d := &former.state, r.Definition
	keepsName := sc.catalog.isSameName(former.name, sc.table.name)
	if !former.isOurs(d.FormerTopic) || s.Live == nil || s.Mode != sc.cfg.Mode {
		return leaveFormer
	}

	// The wanted name belongs to a third table, and not to this former one, so the rename would collide.
	if sc.table.awaitsName && !keepsName {
		return leaveFormer
	}

	leftAt, isReturning := s.LeftAt(origin.Topic, origin.History)
	if origin.Offset < leftAt {
		return leaveFormer // the table has had this record before it left
	}

	// Without a list of tables, the records that a new table lacks are deleted, or a user has given them up. That may be the
	// user's way past a rename that the target refuses.
	isFirst := origin.Offset == 0 || origin.Offset == leftAt
	if !isFirst && !isReturning && len(sc.cfg.Tables) == 0 && !sc.table.awaitsName {
		return leaveFormer
	}

	// A table that has yet to get the rename may be in an earlier epoch, as after a new mask. It must not be left behind.
	position, isIgnored := positionOf(r), sc.catalog.ignores(d.FormerName)
	getsRename := (isFirst || isReturning) && !isIgnored && s.Position.Compare(position) < 0

	switch {
	case s.MovedTo == origin.Topic && isFirst:
		return takeFormer
	case s.MovedTo == origin.Topic:
		return takeIncomplete
	case s.IsDropped, s.IsPast(position), s.Live.Epoch != d.Epoch && !getsRename:
		return leaveFormer
	case isIgnored:
		return takeIncomplete
	case isFirst, isReturning:
		return awaitFormer
	case keepsName:
		return takeIncomplete
	}
	return leaveFormer
}

// renameFormer gives the table of a former name the name and the topic of a record.
func (sc *schemaChanger) renameFormer(
	ctx context.Context, former *storedTable, origin connectapi.Origin, r *streamformat.Record, decision handOver,
) error {
	s := former.state
	if s.TakesRanges() {
		s.ForgetRanges("the table was renamed during its load")
	}
	if s.IsApplying() || s.IsComparing {
		s.NeedResync("the table was renamed during its load")
	}
	if decision == takeIncomplete && len(sc.cfg.Tables) > 0 {
		s.MissRename(causeOfListedRename)
	} else if decision == takeIncomplete {
		s.MissRename(causeOfUnorderedNames)
	}
	s.MoveTo(origin.Topic, origin.History, origin.Offset, positionOf(r))
	s.IsJoining = s.IsJoining || sc.transactions.mayHaveGoneOnWithout(origin.Topic)
	s.PassOnLayout(sc.designer, r.Definition)

	former.topic = sc.table.topic
	if err := former.rename(ctx, sc.table.name, s); errors.Is(err, errors.ErrUnsupported) && s.Mode == replica.Mirror {
		sc.table.inheritNames(&s)
		return nil
	} else if err != nil {
		return fmt.Errorf("renaming %s: %w", former.name, err)
	}

	sc.table.state, sc.table.stored, sc.table.revision, sc.table.exists = s, s, former.revision, true
	sc.table.awaitsName = false
	sc.table.warnOfGap()
	return sc.table.useShape()
}

// skippedRename is the record of a rename that its table does not take, and that is not in the table's state yet.
type skippedRename struct {
	origin  connectapi.Origin
	name    replica.Name
	movedTo string
	hold    *table.Hold
	retryAt time.Time
}

// skip is called with each record that replica.tables leaves out, or that a user has given up. A rename is stored with the next
// flush, since the target's transaction may be open now.
func (d *dispatcher) skip(origin connectapi.Origin, r *streamformat.Record) {
	if r.MovedTo == "" || d.skippedRenames[origin.Topic] != nil {
		return
	}

	hold := d.task.NewHold("")
	hold.Add(origin)
	d.skippedRenames[origin.Topic] = &skippedRename{origin: origin, name: r.Definition.Name, movedTo: r.MovedTo, hold: hold}
	d.task.FlushAt(time.Now())
}

// storeSkippedRenames only returns errors of the connection. After any other error it tries again later.
func (d *dispatcher) storeSkippedRenames(ctx context.Context) error {
	const pause = 10 * time.Second
	for _, topic := range slices.Sorted(maps.Keys(d.skippedRenames)) {
		rename := d.skippedRenames[topic]
		if time.Now().Before(rename.retryAt) {
			d.task.FlushAt(rename.retryAt)
			continue
		}

		switch err := d.storeSkippedRename(ctx, rename); {
		case err == nil:
			d.forgetSkippedRename(topic)
		case errclass.Is(err, errclass.Away):
			return err
		default:
			d.task.Host.Log().Warn("the rename of a table is stored later", "table", rename.name.String(), "error", err)
			rename.retryAt = time.Now().Add(pause)
			d.task.FlushAt(rename.retryAt)
		}
	}
	return nil
}

// storeSkippedRename lets the topic of the new name take a table over, if the target has that table.
func (d *dispatcher) storeSkippedRename(ctx context.Context, rename *skippedRename) error {
	for _, name := range d.designer.TableNames(rename.name) {
		t, err := d.catalog.inspect(ctx, name)
		if err != nil {
			return err
		}

		s := t.state
		if !t.isOurs(rename.origin.Topic) || s.Live == nil || s.IsDropped || s.Offset > rename.origin.Offset {
			continue
		}

		if s.TakesRanges() {
			s.ForgetRanges("the table was renamed during its load")
		}
		if d.catalog.ignores(rename.name) {
			s.MissRename(causeOfListedRename)
		} else {
			s.MissRename(causeOfSkipping)
		}
		t.stored = t.state
		s.NoteDropped(rename.movedTo)
		return t.rename(ctx, name, s) // with the same name, that only stores the state
	}
	return nil
}

func (d *dispatcher) forgetSkippedRename(topic string) {
	if rename := d.skippedRenames[topic]; rename != nil {
		rename.hold.Release()
		delete(d.skippedRenames, topic)
	}
}
