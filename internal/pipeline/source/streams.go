package source

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/pipeline/tablelimit"
)

// Streams holds the table streams, and keeps them in line with the tables of the catalog.
type Streams struct {
	settings    *tableread.Settings
	rules       *rules.Set
	staleReason string // see Config
	outbox      *outbox.Outbox
	db          Database
	status      *connectapi.Status
	scheduler   *load.Scheduler
	state       *taskState

	wholeRows bool // a sink or the EventWriter needs the unchanged TOAST values of all tables

	tables    *Catalog
	out       *streamWriter
	documents *joined.Set
	loads     loadControl
	statuses  interface{ noteRedefined() }
	cascades  interface {
		MissChanges(tablestream.Name, sourcedb.Operation)
	}

	byTopic     map[string]*tableStream
	similar     streamsByName
	changed     []*tableStream // since the last call of settle
	undescribed []*tableStream
	retryAt     time.Time // the earliest of the failed streams; zero if there is none
	lossReason  string    // of reloadAll, while it queues the loads
}

// loadControl has the transitions of [Loads] that a changed definition can lead to.
type loadControl interface {
	require(s *tableStream, reason string)
	keep(s *tableStream, hasOtherRows bool)
	cancel(s *tableStream)
	hasScopes() bool
	awaitSnapshot(s *tableStream, tables []*sourceTable)
}

// tableStream is a replicated table, with its topic.
type tableStream struct {
	name       tablestream.Name
	route      *connectapi.Route
	events     *connectapi.Route       // nil until the EventWriter needs it
	members    []*sourceTable          // in the order of their names
	document   *joined.Document        // nil unless it has documents, and so no members
	definition *tablestream.Definition // nil until the columns are known
	digest     string                  // of the definition
	hidden     string                  // see streamformat.Header
	rules      string                  // see streamformat.Run
	columns    string                  // see connectapi.TableStatus
	fieldIDs   string                  // see streamformat.Header
	base       string                  // the streamformat.Header.BaseEpoch of the definition
	namesakes  []tablestream.Name      // see tablestream.Definition
	forms      *nameForms              // see namesakes.go
	isMerged   bool
	isSilent   bool // see silentSuffix

	shards     []tablestream.Name // see departures.go
	departures tablestream.Departures

	// These are for scopes.go.
	shardVersions  map[string]shardVersion
	rescoping      *rescoping // for the next call of refresh
	awaitsSnapshot bool

	obstacle obstacle // why no rows are sent; zero if there is none
	failure  failure
	load     loadState
	mismatch mismatch
	polled   polledLoads

	wasScheduled bool // it has had a load in ranges, so the scheduler may count its changes

	isSent    bool   // sinks may know it
	isResumed bool   // this task has sent a record for it
	isInvalid bool   // Invalid was sent, and no load has begun since
	hasGap    bool   // like isInvalid, but changes were lost rather than rewritten
	gapReason string // see Loads.noteGap

	mayRepeatKeys bool // its changes come from a log, and the database does not enforce their key
	movedTo       string

	isChanged, hasOtherMembers bool // since the last call of settle
	isUndescribed              bool

	pending pendingRows

	watches     []*watch
	wholeRows   []*watch // see comparisons.go
	ownBarrier  int64    // the last that was sent for this table alone
	owesBarrier bool     // targets have ignored ownBarrier during their load
}

// isFlowing reports whether changes are sent.
func (s *tableStream) isFlowing() bool {
	return s.obstacle.cause == "" && !s.load.dropsChanges() && !s.isDropped()
}

func (s *tableStream) isDropped() bool {
	return len(s.members) == 0 && s.document == nil
}

func (set *Streams) topicOf(name tablestream.Name) string {
	return streamformat.TopicOf(set.settings.Prefix, name)
}

func (set *Streams) named(name tablestream.Name) *tableStream {
	topic := set.topicOf(name)
	if set.byTopic[topic] == nil {
		route := &connectapi.Route{Topic: topic, Key: connectapi.OptionalBytesSchema, Value: connectapi.BytesSchema}
		set.byTopic[topic] = &tableStream{name: name, route: route, isSilent: strings.HasSuffix(name.Table, silentSuffix)}
		set.similar.add(set.byTopic[topic])
	}
	return set.byTopic[topic]
}

// streamFor returns the stream with a name. A new one gets its namesakes.
func (set *Streams) streamFor(name tablestream.Name) *tableStream {
	isNew := set.byTopic[set.topicOf(name)] == nil
	s := set.named(name)
	if isNew {
		s.namesakes = set.similar.namesakesOf(s)
	}
	return s
}

func (set *Streams) forget(s *tableStream) {
	delete(set.byTopic, s.route.Topic)
	set.similar.remove(s)
}

func (set *Streams) touch(s *tableStream) {
	if !s.isChanged {
		s.isChanged, set.changed = true, append(set.changed, s)
	}
}

// settle brings the streams in line with the tables that have changed.
func (set *Streams) settle() {
	if len(set.tables.changed) == 0 && len(set.changed) == 0 {
		return
	}

	set.tables.reviewCopies()

	hasGoneTables := false
	origins := map[*sourceTable]*tableStream{}
	for _, t := range set.tables.changed {
		if from := t.stream; set.assign(t) {
			origins[t] = from
		}
		t.isChanged, hasGoneTables = false, hasGoneTables || t.IsGone
	}
	for _, t := range set.tables.changed {
		from, hasEntered := origins[t]
		if hasEntered && from == nil {
			from = set.similar.formerSpellingOf(t.stream)
		}
		if from != nil {
			set.move(t, from)
		}
	}
	set.tables.changed = nil

	// A sink should learn that a table has moved before it gets the records under its new name.
	slices.SortStableFunc(set.changed, func(a, b *tableStream) int { return min(len(a.members), 1) - min(len(b.members), 1) })
	for _, s := range set.changed {
		set.noteDepartures(s)
		if s.isDropped() {
			set.drop(s)
		} else if s.document == nil {
			set.refresh(s)
		}
		s.isChanged, s.hasOtherMembers = false, false
	}
	set.changed = nil
	set.statuses.noteRedefined()
	set.documents.Refresh()

	if hasGoneTables {
		for _, name := range set.tables.forgetOldTables() {
			if s := set.byTopic[set.topicOf(name)]; s != nil && s.isDropped() {
				set.forget(s)
			}
		}
	}
}

// assign puts a table into the stream that its name and the rules call for. It reports whether it has entered another one.
func (set *Streams) assign(t *sourceTable) bool {
	from, to := t.stream, (*tableStream)(nil)
	if !t.IsGone {
		to = set.streamFor(set.targetOf(t.Name))
		t.Stream, t.Namesakes, t.Departures = to.name, to.namesakes, to.departures
		set.touch(to)
	}
	if from == to {
		return false
	}

	if from != nil {
		from.members = slices.DeleteFunc(from.members, func(member *sourceTable) bool { return member == t })
		from.hasOtherMembers = true
		set.touch(from)
	}

	t.stream = to
	if to != nil {
		to.members, to.hasOtherMembers = append(to.members, t), true
	}
	return to != nil
}

// move lets the replicas of a table follow it to another stream. If either stream has or had other tables, it gets a load
// instead.
func (set *Streams) move(t *sourceTable, from *tableStream) {
	to := t.stream
	isLeftEmpty := from.isSent && !from.isMerged && !from.isSilent && from.isDropped()
	isFree := !to.isSent && !to.isSilent && len(to.members) == 1 && !set.rules.Merges(t.Name)
	if isFree && from.isDropped() && (isLeftEmpty || !from.isSent) { // no target keeps a table under the former name
		set.similar.remove(from)
		to.namesakes = set.similar.namesakesOf(to)
		t.Namesakes = to.namesakes
	}
	if !isLeftEmpty || !isFree {
		t.Epoch, t.IsStale = rand.Text()[:16], true
		t.FormerStream, t.EarlierStreams = tablestream.Name{}, nil
		return
	}

	if t.FormerStream != (tablestream.Name{}) {
		const maxEarlierStreams = 4
		earlier := append(slices.Clone(t.EarlierStreams), t.FormerStream)
		t.EarlierStreams = earlier[max(len(earlier)-maxEarlierStreams, 0):]
	}
	from.movedTo, to.isSent, t.FormerStream = to.route.Topic, true, from.name
	t.IsStale = t.IsStale || from.load.hasJobs() || set.scheduler.Loads.LoadsFor(from.route.Topic) != ""
	for _, left := range set.tables.gone {
		if left.Stream == from.name {
			left.Stream = tablestream.Name{}
			set.tables.store.note(left)
		}
	}
}

func (set *Streams) drop(s *tableStream) {
	set.loads.cancel(s)
	set.setObstacle(s, obstacle{})
	s.failure = failure{}
	s.shardVersions = nil

	set.out.send(s, streamformat.Header{Kind: streamformat.Drop, Position: set.out.position(dropSlot), MovedTo: s.movedTo}, nil)
	if s.movedTo != "" || !s.isSent {
		set.forget(s)
	}
}

// refresh makes the definition of a stream, and pauses it or queues its load if its tables call for that.
func (set *Streams) refresh(s *tableStream) {
	wasFlowing := s.isFlowing() || s.hasOtherMembers && s.obstacle.cause == "" && !s.load.isRequired
	definition, base, problem := set.applyRules(s)
	problem = cmp.Or(problem, s.failure.obstacle)

	isStale := problem.cause != "" || slices.ContainsFunc(s.members, func(t *sourceTable) bool { return t.IsStale })
	reason := cmp.Or(problem.cause, set.lossReason, set.staleReason, "the binlog or WAL does not have all rows of the table")
	rescoped, before := set.findRescoping(s, definition), s.definition
	if isStale && wasFlowing && (rescoped == nil || problem.cause != "") {
		header := streamformat.Header{Kind: streamformat.Invalid, Position: set.out.position(invalidSlot), Reason: reason}
		set.out.send(s, header, nil)
	}
	isRedefined := set.setDefinition(s, definition, base)

	set.setObstacle(s, problem)
	for _, t := range s.members {
		if isWaiting := problem.cause != ""; t.IsStale != isWaiting || t.MayBeCopy && !isWaiting && definition != nil {
			t.IsStale, t.MayBeCopy = isWaiting, t.MayBeCopy && (isWaiting || definition == nil)
			set.tables.store.note(t)
			set.tables.copies.update(&t.Table)
		}
		if problem.cause == "" && set.rules.NoteSent(&t.Table) {
			set.tables.store.note(t)
		}
	}

	switch {
	case problem.cause != "":
		set.loads.cancel(s)
	case rescoped != nil:
		set.announce(s, rescoped, before)
	case isStale && s.isSent:
		set.loads.require(s, reason)
	case isStale:
		set.loads.require(s, firstLoadReason(set.settings, set.state.State))
	default:
		set.loads.keep(s, isRedefined || s.hasOtherMembers)
	}
}

// applyRules applies the rules to the members of a stream, and sets their projections. It returns the sealed
// definition, or nil, and the base epoch of that definition.
func (set *Streams) applyRules(s *tableStream) (_ *tablestream.Definition, base string, problem obstacle) {
	slices.SortFunc(s.members, func(a, b *sourceTable) int { return cmp.Compare(a.Name.String(), b.Name.String()) })
	tables := make([]*rules.Table, len(s.members))
	for i, t := range s.members {
		tables[i] = &t.Table
		set.noteWaits(t)
		if t.Problem != "" || t.Suspension != "" {
			problem = obstacle{connectapi.TablePaused, cmp.Or(t.Problem, t.Suspension), t.Statement}
		}
	}

	p := set.rules.Apply(s.name, tables)
	s.rules = set.rules.DigestFor(tables)
	s.isMerged, s.hidden, s.columns = p.IsMerged, p.Hidden(), set.reportOn(s)
	if p.Definition == nil {
		return nil, "", problem
	}
	for i, t := range s.members {
		t.projection = p.Projections[i]
	}

	p.Definition.Namesakes, p.Definition.Departures = s.namesakes, s.departures
	if former := s.members[0].FormerStream; former != (tablestream.Name{}) && !s.isMerged {
		p.Definition.FormerName, p.Definition.FormerTopic = former, set.topicOf(former)
		p.Definition.EarlierNames = s.members[0].EarlierStreams
	}

	p.Problem = cmp.Or(p.Problem, set.checkSpellings(tables))
	isSuspended := slices.ContainsFunc(s.members, func(t *sourceTable) bool { return t.Suspension != "" })
	p.Definition.IsProvisional = p.Problem != nil || isSuspended
	if err := p.Definition.Seal(); err != nil {
		p.Definition, p.Problem = nil, fmt.Errorf("table %s can't be described: %w. Check its rule", s.name, err)
	}
	if p.Problem != nil {
		problem = cmp.Or(problem, obstacle{state: connectapi.TablePaused, cause: p.Problem.Error()})
	}
	return p.Definition, p.BaseEpoch(), problem
}

// setDefinition sets a stream's definition with its base epoch, and reports whether it replaces a different one. It ignores nil.
func (set *Streams) setDefinition(s *tableStream, definition *tablestream.Definition, base string) (isRedefined bool) {
	if definition == nil {
		return false
	}
	digest := rules.Digest(definition)
	if digest == s.digest {
		return false
	}

	set.out.commits.beginStatement()
	set.out.sendPending(s)
	isRedefined = s.definition != nil
	s.definition, s.digest, s.base = definition, digest, base
	if s.document == nil || set.state.isCaughtUp { // sinks would not take an old definition of documents for a repeat
		set.describeLater(s)
	}
	return isRedefined
}

func (set *Streams) describeLater(s *tableStream) {
	if !s.isUndescribed {
		s.isUndescribed, set.undescribed = true, append(set.undescribed, s)
	}
}

// describeChanged sends the definitions that have changed. Each record carries the last barrier, since it follows all
// changes before that barrier.
func (set *Streams) describeChanged(ctx context.Context) error {
	for len(set.undescribed) > 0 {
		s := set.undescribed[0]
		s.isUndescribed, set.undescribed = false, set.undescribed[1:]
		if set.byTopic[s.route.Topic] != s || s.load.dropsChanges() { // the load will describe it
			continue
		}

		header := streamformat.Header{
			Kind:     streamformat.Describe,
			Position: set.out.position(describeSlot),
			Barrier:  set.state.barrierOf(s),
		}
		if s.owesBarrier {
			header.Barrier, s.owesBarrier = max(header.Barrier, s.ownBarrier), false
		}
		if s.isDropped() {
			header.Kind = streamformat.Drop
		} else {
			header.IsSettled = !s.load.hasJobs()
		}

		set.out.send(s, header, nil)
		if err := set.outbox.FlushIfFull(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (set *Streams) sorted() []*tableStream {
	byTopic := func(a, b *tableStream) int { return cmp.Compare(a.route.Topic, b.route.Topic) }
	return slices.SortedFunc(maps.Values(set.byTopic), byTopic)
}

// targetOf returns the name of a table's stream. Documents take the place of a table with their name.
func (set *Streams) targetOf(table tablestream.Name) tablestream.Name {
	target := set.rules.Target(table)
	if set.documents.All() != nil && (!set.rules.Replicates(table) || set.documents.Named(target.Table) != nil) {
		return tablestream.Name{Namespace: table.Namespace, Table: table.Table + silentSuffix}
	}
	return target
}

// restore creates the streams of a restored catalog, including the dropped streams.
func (set *Streams) restore() {
	for _, t := range set.tables.live() {
		t.stream = set.named(t.Stream)
		t.stream.members, t.stream.namesakes = append(t.stream.members, t), t.Namesakes
		set.touch(t.stream)
	}

	restore := func(s *tableStream) {
		definition, base, _ := set.applyRules(s)
		set.setDefinition(s, definition, base)
		s.isSent = definition != nil
	}

	set.restoreDepartures()
	for _, s := range set.byTopic {
		restore(s)
		s.shards = s.memberNames()
		if s.isSent {
			s.noteShardVersions()
		}
	}
	for _, t := range set.tables.byName {
		if t.IsGone && t.Stream.Table != "" && len(t.Columns) > 0 && set.byTopic[set.topicOf(t.Stream)] == nil {
			s := set.named(t.Stream)
			s.members, s.namesakes = []*sourceTable{t}, t.Namesakes
			restore(s)
			s.members = nil
		}
	}
	set.restoreDepartures() // now also for the dropped streams
}

// Wants reports whether the changes of a table are sent. The source need not read the others, since a load follows.
func (set *Streams) Wants(name tablestream.Name, number uint32) bool {
	t := set.tables.find(name, number)
	return t != nil && t.stream != nil && t.stream.isFlowing()
}

// NeedsWholeRows reports whether the source should fetch the values that the log has left out of an update. It must do so
// in any case if the key has changed.
func (set *Streams) NeedsWholeRows(name tablestream.Name, number uint32) bool {
	t := set.tables.find(name, number)
	if t == nil || t.projection == nil || t.stream != nil && t.stream.isSilent {
		return false
	}

	mayMeetMissingRow := t.stream != nil && t.stream.wasScheduled && set.scheduler.Comparisons.MayBeCompared(t.stream.route.Topic)
	return t.projection.NeedsWholeRows() || t.projection.HasVectors() || set.wholeRows || mayMeetMissingRow
}

// KeyOf returns the columns of a table's key after the rules, and a function that encodes it. Both are nil if the table has no
// key, or is not replicated.
func (set *Streams) KeyOf(name tablestream.Name) (columns []string, encode func([]byte, *sourcedb.Row) ([]byte, bool, error)) {
	t := set.tables.find(name, 0)
	if t == nil || t.stream == nil || t.projection == nil {
		return nil, nil
	}

	alone := set.rules.ApplyAlone(&t.Table) // its projection shares no buffer with that of the stream
	if alone.Definition == nil || len(alone.Definition.Key) == 0 {
		return nil, nil
	}
	for _, i := range alone.Definition.Key {
		columns = append(columns, alone.Definition.Columns[i].Name)
	}

	p := alone.Projections[0]
	return columns, func(dst []byte, row *sourcedb.Row) ([]byte, bool, error) {
		if matches, err := p.Matches(row); !matches {
			return dst, false, err
		}
		key, err := p.AppendKey(dst, row)
		return key, true, err
	}
}

// cancelDescriptions undoes all calls of describeLater.
func (set *Streams) cancelDescriptions() {
	for _, s := range set.undescribed {
		s.isUndescribed = false
	}
	set.undescribed = nil
}

// withTopics returns the streams with the given topics, or all streams if topics is empty.
func (set *Streams) withTopics(topics []string) []*tableStream {
	if len(topics) == 0 {
		return set.sorted()
	}

	var found []*tableStream
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		if s := set.byTopic[topic]; s != nil {
			found = append(found, s)
		}
	}
	return found
}

// checkCount returns an error if there are more replicated tables than a pipeline can have.
func (set *Streams) checkCount() error {
	count := 0
	for _, s := range set.byTopic {
		if !s.isSilent && !s.isDropped() {
			count++
		}
	}
	return tablelimit.CheckCount(count)
}
