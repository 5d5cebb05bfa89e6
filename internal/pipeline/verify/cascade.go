package verify

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

const (
	// With more rows in one step of a cascade, or with more levels, its tables are verified whole.
	maxCascadeRows, maxCascadeLevels = 250_000, 64

	// maxRest bounds the time between two repairs. The other targets of the table wait as long, and must not count as behind.
	maxRest = api.MaxHealthyLag - 30*time.Second

	cascadeReason = "a foreign key has changed rows that the binlog does not have"
)

// RepairCascade repairs a cascade that a session with the source has taken, and tells the session its outcome. The repairs of one
// source share a turn, so that they verify only one large table at a time.
func RepairCascade(ctx context.Context, p Pipeline, session reads.Client, c *reads.Cascade, turn wait.Mutex) error {
	r := &cascadeRepair{
		pipeline: p,
		turn:     turn,
		links:    c.Links,
		loaded:   c.Loaded,
		followed: map[linkValue]bool{},
		repaired: map[string]bool{},
	}
	if len(c.Values) > 0 { // a real cascade waits for no other
		r.turn = wait.NewMutex()
	}
	if c.MayMoveRows {
		r.distrusted, r.loading = slices.Clone(c.Loaded), c.Loading
	}
	if r.areOthersRepaired = len(c.Unchecked) > 0; r.areOthersRepaired {
		r.distrusted = c.Unchecked
	}

	switch err := r.follow(ctx, 0, c.Values, 0); {
	case err != nil:
		r.outcome.Failure = err.Error()
	case r.lateFailure != nil:
		r.outcome.Failure, r.outcome.Unchecked = r.lateFailure.Error(), slices.Compact(slices.Sorted(slices.Values(r.unchecked)))
	default:
		r.outcome.Reloads, r.outcome.RestMillis = r.findReloads(c), r.rest().Milliseconds()
	}

	hasEnded, err := session.EndCascade(ctx, r.outcome)
	if hasEnded || err != nil {
		return err
	}
	r.awaitAllTargets(ctx)
	r.outcome.IsEverywhere, r.outcome.Reloads = true, nil
	_, err = session.EndCascade(ctx, r.outcome)
	return err
}

// rest returns for how long the next repair waits, since its barriers make all targets of its tables commit.
func (r *cascadeRepair) rest() (longest time.Duration) {
	flow, _ := r.pipeline.Observe()
	for _, topic := range r.topicsFrom(0) {
		longest = max(longest, restFor(flow.Targets, topic))
	}
	return min(longest, maxRest)
}

// restFor returns the longest interval that auto or a rule gives a table in some target. The fixed interval of a whole target only
// counts as far as it delays no other target.
func restFor(targets []control.Side, topic string) (paced time.Duration) {
	var intervals []time.Duration
	for _, target := range targets {
		switch table, isKept := target.Tables[topic]; {
		case !isKept:
		case table.Commits.IsPaced:
			paced = max(paced, table.Commits.Interval)
		case table.Commits.HoldsBack():
			intervals = append(intervals, table.Commits.Interval)
		default:
			intervals = append(intervals, 0)
		}
	}

	if len(intervals) == 0 {
		return paced
	}
	return max(paced, slices.Min(intervals))
}

// findReloads returns the histories of each table that the repair may have missed. A history can't be read, so it gets the rows
// that another target lacks. But a target that was loaded after the cascade lacks none, and no longer leads to the rows below them.
// Nor does any target have the rows that the load of a history has read between two cascades.
func (r *cascadeRepair) findReloads(c *reads.Cascade) map[string][]string {
	flow, _ := r.pipeline.Observe()
	histories, overtaken, isBlind := map[string][]string{}, map[string][]string{}, false
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(r.topicsFrom(0)))) {
		var hasLoaded, hasWitness bool
		for _, target := range flow.Targets {
			switch source, isListed := flow.Source.Tables[topic]; {
			case isListed && !flow.Keeps(target, source):
			case target.Mode == "history":
				histories[topic] = append(histories[topic], target.Name)
				if c.IsOvertaken && slices.Contains(c.Loaded, target.Name) && !streamformat.NamesTarget(c.Loading[topic], target.Name) {
					overtaken[topic] = append(overtaken[topic], target.Name)
				}
			case slices.Contains(c.Loaded, target.Name):
				hasLoaded = true
			default:
				hasWitness = true
			}
		}
		isBlind = isBlind || hasLoaded && !hasWitness
	}

	if !isBlind {
		return overtaken
	}
	return histories
}

// cascadeRepair repairs the rows of the last level first. If it is interrupted, the target still has the rows that lead to the rest.
type cascadeRepair struct {
	pipeline Pipeline
	turn     wait.Mutex
	links    []reads.Link
	loaded   []string          // see reads.Cascade
	loading  map[string]string // likewise
	outcome  reads.Outcome

	distrusted  []string // the loaded targets that may have rows which no other target has had
	lateFailure error    // of such a target; the others are repaired before it is reported
	unchecked   []string // the targets with such a failure

	// areOthersRepaired is true if an earlier attempt has only failed with the distrusted targets. Otherwise the healthy targets
	// would be compared again with each attempt, for as long as one of those is down.
	areOthersRepaired bool

	followed map[linkValue]bool
	repaired map[string]bool // by topic: whether the whole table is
}

type linkValue struct {
	link  int
	value tablescan.Tuple
}

// follow repairs the rows that have or had some values for a link, and those below them.
func (r *cascadeRepair) follow(ctx context.Context, index int, values []tablescan.Tuple, level int) error {
	values = slices.DeleteFunc(slices.Clone(values), func(value tablescan.Tuple) bool {
		wasFollowed := r.followed[linkValue{index, value}]
		r.followed[linkValue{index, value}] = true
		return wasFollowed
	})
	if len(values) == 0 && level > 0 {
		return nil
	}

	l, changed, err := r.links[index], changedRows{}, error(nil)
	switch {
	case level >= maxCascadeLevels || len(r.followed) >= 4*maxCascadeRows:
		err = errTooManyRows
	case l.Topic != "":
		err = r.inSomeTarget(ctx, l.Topic, r.distrusted, func(t *Table) error { return r.compare(ctx, t, l, values, &changed) })
	}
	if errors.Is(err, errTooManyRows) {
		return r.repairWhole(ctx, r.topicsFrom(index)...)
	} else if err != nil {
		return err
	}

	for i, next := range l.Next {
		if err := r.follow(ctx, next, changed.valuesFor(i), level+1); err != nil {
			return err
		}
	}
	for _, shortcut := range l.Shortcuts {
		if err := r.follow(ctx, shortcut.Link, partsOf(values, shortcut.Texts), level+1); err != nil {
			return err
		}
	}
	if err := r.repairWhole(ctx, l.Whole...); err != nil {
		return err
	}
	return r.repair(ctx, l.Topic, changed.keys)
}

// partsOf returns tuples with some texts of others.
func partsOf(values []tablescan.Tuple, indexes []int) (parts []tablescan.Tuple) {
	for _, value := range values {
		texts, part := value.Texts(), make([][]byte, len(indexes))
		for i, index := range indexes {
			part[i] = texts[index]
		}
		parts = append(parts, tablescan.TupleOf(part...))
	}
	return parts
}

// topicsFrom returns those of all tables that a link leads to.
func (r *cascadeRepair) topicsFrom(index int) (topics []string) {
	for queue, i := []int{index}, 0; i < len(queue); i++ {
		l := r.links[queue[i]]
		if l.Topic != "" {
			topics = append(topics, l.Topic)
		}
		topics = append(topics, l.Whole...)
		queue = append(queue, slices.DeleteFunc(slices.Clone(l.Next), func(next int) bool { return slices.Contains(queue, next) })...)
	}
	return topics
}

// inSomeTarget calls use with a table in one target after another, until that succeeds. All targets follow the same
// stream, so any one tells what they lack. If no target has current rows, it notes that in the outcome and returns nil.
//
// A target that is being loaded, or has been loaded meanwhile, only tells what it lacks itself. So those come last, and
// use is called for each of them. After a success it is still called for the distrusted targets, except those that are
// loading this table. The source has them verified after that load.
func (r *cascadeRepair) inSomeTarget(ctx context.Context, topic string, distrusted []string, use func(*Table) error) (failure error) {
	names := r.targetsOf(topic)
	hasSucceeded, hasWitness := false, r.areOthersRepaired && distrusted != nil
	for _, name := range names {
		if hasWitness && (!slices.Contains(distrusted, name) || streamformat.NamesTarget(r.loading[topic], name)) {
			continue
		}

		t, err := Open(ctx, r.pipeline, topic, name)
		if err == nil {
			err = use(t)
			t.Close()
		}
		switch {
		case err == nil && slices.Contains(r.loaded, name):
			hasSucceeded = true
		case err == nil:
			hasWitness, failure = true, nil
		case errors.Is(err, errTooManyRows), ctx.Err() != nil:
			return err
		case errors.Is(err, tablescan.ErrUnsupported), errors.Is(err, host.ErrCannotScan):
		default:
			if failure = cmp.Or(failure, fmt.Errorf("with target %s: %w", name, err)); hasWitness {
				r.unchecked = append(r.unchecked, name)
			}
		}
	}

	if hasWitness {
		r.lateFailure = cmp.Or(r.lateFailure, failure)
		return nil
	}
	if failure == nil && len(names) > 0 && !hasSucceeded && !slices.Contains(r.outcome.Missed, topic) {
		r.outcome.Missed = append(r.outcome.Missed, topic)
	}
	return failure
}

// targetsOf returns the targets of a table, in the order in which they are asked.
func (r *cascadeRepair) targetsOf(topic string) []string {
	flow, _ := r.pipeline.Observe()
	var names, incomplete, loaded []string
	for _, target := range flow.Targets {
		switch source, isListed := flow.Source.Tables[topic]; {
		case isListed && !flow.Keeps(target, source):
		case slices.Contains(r.loaded, target.Name):
			loaded = append(loaded, target.Name)
		case mayBeLoading(source, target, topic):
			loaded, r.loaded = append(loaded, target.Name), append(r.loaded, target.Name)
		case target.Tables[topic].LeftOutRows > 0: // it can't tell that a cascade has set a column of such a row to null
			incomplete = append(incomplete, target.Name)
		default:
			names = append(names, target.Name)
		}
	}
	return slices.Concat(names, incomplete, loaded)
}

// mayBeLoading reports whether a target is loading a table, needs to, or has not said so yet.
func mayBeLoading(source connectapi.TableStatus, target control.Side, topic string) bool {
	sink, isReported := target.Tables[topic]
	return !isReported || sink.NeedsLoad || sink.Loads != "" || streamformat.NamesTarget(source.LoadsFor, target.Name)
}

// changedRows is the result of comparing the rows of a link.
type changedRows struct {
	keys   []tablescan.Tuple
	values []map[tablescan.Tuple]bool // for each of the next links
}

func (c changedRows) valuesFor(next int) []tablescan.Tuple {
	if next >= len(c.values) { // the table has no target
		return nil
	}
	return slices.Collect(maps.Keys(c.values[next]))
}

// linkedRow is what a side has for a key.
type linkedRow struct {
	hash   uint64            // the sum of those of its rows
	values []tablescan.Tuple // for each of the next links
}

var errTooManyRows = errors.New("the cascade has too many rows")

// compare adds the rows of a link that differ to c.
func (r *cascadeRepair) compare(ctx context.Context, t *Table, l reads.Link, values []tablescan.Tuple, c *changedRows) error {
	if err := t.AwaitBarrier(ctx); err != nil { // a row of the parent may still be in the topic
		return err
	}
	match, seed := matchFor(l, values), maphash.MakeSeed()
	t.Target.AvoidsLookups = match.IgnoresCase
	target, err := r.readLinked(ctx, t, t.Target, l, match, seed)
	if err != nil {
		return inTarget(err)
	}
	source, err := r.readLinked(ctx, t, t.Source, l, match, seed)
	if err != nil {
		return inSource(err)
	}

	for len(c.values) < len(l.Next) {
		c.values = append(c.values, map[tablescan.Tuple]bool{})
	}
	all := maps.Clone(target)
	maps.Copy(all, source)
	for key := range all {
		if target[key].hash != source[key].hash {
			c.keys = append(c.keys, key)
		}

		// An equal row may have taken the place of another, and have other children.
		for _, row := range []linkedRow{target[key], source[key]} {
			for i, value := range row.values {
				if !value.HasNull() {
					c.values[i][value] = true
				}
			}
		}
	}
	if err := r.addVanished(ctx, t, l, c); err != nil {
		return err
	}
	slices.Sort(c.keys)
	c.keys = slices.Compact(c.keys)
	return nil
}

// matchFor returns the match for the rows that refer to some values. Ignoring case costs a scan of the target's table. That is
// spared for numbers, and for ids such as UUIDs, which are written in one case or the other.
func matchFor(l reads.Link, values []tablescan.Tuple) *tablescan.Match {
	const minIDBytes = 16 // a shorter text may be a word, such as cafe
	isWord := func(text []byte) bool {
		isNumber := len(bytes.Trim(text, "0123456789-")) == 0
		return !isNumber && (len(text) < minIDBytes || len(bytes.Trim(text, "0123456789abcdefABCDEF-")) > 0)
	}
	hasWords := func(value tablescan.Tuple) bool { return slices.ContainsFunc(value.Texts(), isWord) }
	if !l.IgnoresCase || slices.ContainsFunc(values, hasWords) {
		return &tablescan.Match{Columns: l.Columns, Values: values, IgnoresCase: l.IgnoresCase}
	}

	spellings := slices.Clone(values)
	for _, value := range values {
		for _, respell := range []func([]byte) []byte{bytes.ToLower, bytes.ToUpper} {
			texts := value.Texts()
			for i := range texts {
				texts[i] = append([]byte{}, respell(texts[i])...)
			}
			spellings = append(spellings, tablescan.TupleOf(texts...))
		}
	}
	slices.Sort(spellings)
	return &tablescan.Match{Columns: l.Columns, Values: slices.Compact(spellings)}
}

func (r *cascadeRepair) readLinked(
	ctx context.Context, t *Table, side reads.Client, l reads.Link, match *tablescan.Match, seed maphash.Seed,
) (map[tablescan.Tuple]linkedRow, error) {
	query := reads.Query{Where: match}
	for _, c := range t.Definition.Columns {
		query.Columns = append(query.Columns, c.Name)
	}
	for _, next := range l.Next {
		for _, name := range r.links[next].ParentColumns {
			if !slices.Contains(query.Columns, name) {
				return nil, tablescan.ErrChanged
			}
		}
	}

	rows := map[tablescan.Tuple]linkedRow{}
	return rows, side.Rows(ctx, query, func(key, row tablescan.Tuple) error {
		found := linkedRow{hash: rows[key].hash + maphash.String(seed, string(row))}
		for _, next := range l.Next {
			texts, value := row.Texts(), [][]byte(nil)
			for _, name := range r.links[next].ParentColumns {
				value = append(value, texts[slices.Index(query.Columns, name)])
			}
			found.values = append(found.values, tablescan.TupleOf(value...))
		}

		if rows[key] = found; len(rows) > maxCascadeRows {
			return errTooManyRows
		}
		return nil
	})
}

// repair has the rows with some keys sent again, and waits until they are durable.
func (r *cascadeRepair) repair(ctx context.Context, topic string, keys []tablescan.Tuple) error {
	if len(keys) == 0 || r.repaired[topic] {
		return nil
	}
	r.repaired[topic] = false

	return r.inSomeTarget(ctx, topic, nil, func(t *Table) (err error) {
		if len(t.Definition.Key) == 0 {
			err = t.Source.Load(ctx, nil, cascadeReason)
		} else {
			err = t.Source.Repair(ctx, tablescan.Match{Values: keys})
		}
		if err != nil {
			return inSource(err)
		}
		return t.AwaitBarrier(ctx)
	})
}

// repairWhole verifies and repairs tables, each only once.
func (r *cascadeRepair) repairWhole(ctx context.Context, topics ...string) error {
	isEqual := r.findEqual(ctx, topics)
	for _, topic := range topics {
		if r.repaired[topic] || isEqual[topic] {
			r.repaired[topic] = true
			continue
		}

		err := r.inSomeTarget(ctx, topic, r.distrusted, func(t *Table) error {
			if err := t.AwaitBarrier(ctx); err != nil { // the table may be loading
				return err
			}
			if err := r.turn.Lock(ctx); err != nil {
				return err
			}
			defer r.turn.Unlock()

			request := api.VerifyRequest{Repairs: true, IsConfirmed: true}
			v := verification{pipeline: r.pipeline, key: t.key, request: request, reasonForAll: cascadeReason, isForCascade: true}
			switch report := v.run(ctx); {
			case report.Verdict == api.VerdictEqual, report.Verdict == api.VerdictRepaired, report.LeftOutRows > 0:
				return nil
			case report.Verdict == api.VerdictUndecided: // the stream sends the keys that keep changing
				return nil
			default:
				return fmt.Errorf("its verification has the verdict %s: %s", report.Verdict, report.Cause)
			}
		})
		if err != nil {
			return err
		}
		r.repaired[topic] = true
	}
	return nil
}

// findEqual verifies the small ones of some tables together, and returns those that need no repair. It only asks a target
// that can stand for all others.
func (r *cascadeRepair) findEqual(ctx context.Context, topics []string) map[string]bool {
	if len(r.distrusted) > 0 {
		return nil
	}

	flow, _ := r.pipeline.Observe()
	byTarget := map[string][]control.Key{}
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		names := r.targetsOf(topic)
		i := slices.IndexFunc(names, func(name string) bool { return targetOf(flow, name).Mode != "history" })
		if i >= 0 && !r.repaired[topic] && !slices.Contains(r.loaded, names[i]) {
			byTarget[names[i]] = append(byTarget[names[i]], control.Key{Target: names[i], Topic: topic})
		}
	}

	var mu sync.Mutex
	isEqual := map[string]bool{}
	for _, keys := range byTarget {
		runSmall(ctx, verification{pipeline: r.pipeline, isForCascade: true}, keys, func(i int, result api.TableVerification) {
			mu.Lock()
			defer mu.Unlock()
			isEqual[keys[i].Topic] = result.Verdict == api.VerdictEqual
		})
	}
	return isEqual
}

// awaitAllTargets gives the other targets some time to commit the repairs. One that does not is known to be behind.
func (r *cascadeRepair) awaitAllTargets(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	flow, _ := r.pipeline.Observe()
	for topic := range r.outcome.Reloads {
		r.repaired[topic] = true
	}
	for topic := range r.repaired {
		for _, target := range flow.Targets {
			t := &Table{pipeline: r.pipeline, key: control.Key{Target: target.Name, Topic: topic}}
			source := flow.Source.Tables[topic]
			isLoading := streamformat.NamesTarget(source.LoadsFor, target.Name) // its replay applies the repairs
			isAwaited := !isLoading || slices.Contains(r.outcome.Reloads[topic], target.Name)
			if len(flow.Targets) > 1 && flow.Keeps(target, source) && isAwaited && t.openSource(ctx) == nil {
				_ = t.AwaitBarrier(ctx)
			}
			t.Close()
		}
	}
}
