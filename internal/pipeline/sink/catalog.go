package sink

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// catalog finds tables in the target, and decides which of them the connector may write.
type catalog struct {
	*setup
	calls    *caller
	openedAt time.Time
	newTable func(replica.Name) *storedTable

	identities map[string]string                   // by topic, see replica.TableIdentifier; kept here since an error discards a table's replica
	wasEmptied map[string]bool                     // by topic, see rowcounts.go
	prefetched map[replica.Name]replica.Inspection // each result is used once, or for as long as isPlanning is set
	isPlanning bool                                // a plan is being made, which changes no table
}

// find returns the table for a topic, one that may be adopted, or a free name (I2). It changes nothing.
//
// If another pipeline has written a table for the same source table, that table is chosen even if a better name is free, since
// readers know its name. A table that the source has renamed may want the name that it already has in the target, as when only
// the spelling has changed. The result then has awaitsName set, until [schemaChanger.takeOver] has taken the table over.
func (c *catalog) find(ctx context.Context, topic string, d *tablestream.Definition) (*storedTable, error) {
	source := d.Name
	var first *storedTable
	var isInherited bool
	var obstacle error
	for i, name := range c.designer.TableNames(source) {
		t, err := c.inspect(ctx, c.shared.NameOf(name, topic))
		isOfNamesake := c.isOfNamesake(name, d)
		if isOfNamesake && err == nil && c.hasLostState(t, source) {
			isOfNamesake, err = c.isLeftToNamesake(ctx, name, d)
		}

		switch s := &t.state; {
		case err != nil:
			return nil, err
		case t.isOurs(topic):
			return t, c.checkCutoverMark(ctx, t)
		case isInherited:
		case c.wasWrittenFor(t, source):
			first, obstacle, isInherited = t, c.checkCutoverMark(ctx, t), true
			if !t.mayAttach() && !c.mayTake(s, source) {
				obstacle = cmp.Or[error](obstacle, notOursError{c.notOurs(t, source)})
			}
		case i > 0 && c.hasLostState(t, source): // its name has the hash of this very table
			first, obstacle = t, c.checkCutoverMark(ctx, t)
		case first != nil || obstacle != nil || isOfNamesake:
		case d.FormerTopic != "" && t.mayHandOverName():
			first = c.newTable(name)
			first.awaitsName = true
		case s.Version != 0 && s.Owner == c.cfg.Owner && s.Topic != topic:
			// The connector writes another source table under this name, so the next name is tried.
		case c.shared != nil && c.shared.IsTaken(t.name, topic):
		case t.mayAttach():
			first = t
		case !t.exists || c.mayTake(s, source):
			first, obstacle = t, c.checkCutoverMark(ctx, t)
		default:
			obstacle = cmp.Or[error](c.checkCutoverMark(ctx, t), notOursError{c.notOurs(t, source)})
		}
	}

	switch {
	case obstacle != nil:
		return nil, obstacle
	case first == nil:
		return nil, &replica.BlockedError{
			Err: errors.New("other tables have all names that it can get. Give it another with \"to\" in its rule"),
		}
	}
	return first, nil
}

// wasWrittenFor reports whether a table is the replica that another pipeline has made of a table of the source.
func (c *catalog) wasWrittenFor(t *storedTable, source replica.Name) bool {
	s := &t.state
	if !t.exists || s.Owner == c.cfg.Owner || c.shared != nil || c.isCopy() {
		return false
	}

	end := strings.Index(s.Topic, ".table.") // where the other pipeline's topic prefix ends
	return end >= 0 && s.Topic == streamformat.TopicOf(s.Topic[:end], source)
}

// isSameName reports whether the target takes two names for those of one table.
func (c *catalog) isSameName(a, b replica.Name) bool {
	folder := c.target.CaseFolder
	return a == b || folder != nil && folder.FoldsTableNames() && strings.EqualFold(a.String(), b.String())
}

// isOfNamesake reports whether a name belongs to an older table of the source.
func (c *catalog) isOfNamesake(name replica.Name, d *tablestream.Definition) bool {
	return slices.ContainsFunc(d.Namesakes, func(older replica.Name) bool {
		return !c.ignores(older) && c.isSameName(c.designer.TableNames(older)[0], name)
	})
}

// hasLostState reports whether a table that is to be adopted has no state, so that only its name can tell what it is a copy of.
func (c *catalog) hasLostState(t *storedTable, source replica.Name) bool {
	return t.exists && t.state.Version == 0 && c.shared == nil && !c.isCopy() && c.mayTake(&t.state, source)
}

// isLeftToNamesake is like isOfNamesake for a table that has lost its state. A new pipeline does not know which of two colliding
// tables is older. But a namesake that has a table under its name with a hash was the younger one.
func (c *catalog) isLeftToNamesake(ctx context.Context, name replica.Name, d *tablestream.Definition) (bool, error) {
	for _, other := range d.Namesakes {
		names := c.designer.TableNames(other)
		if c.ignores(other) || !c.isSameName(names[0], name) {
			continue
		}
		if len(names) == 1 {
			return true, nil
		}
		if hashed, err := c.inspect(ctx, names[1]); err != nil || !hashed.exists {
			return true, err
		}
	}
	return false, nil
}

// ignores reports whether replica.tables leaves a table out.
func (c *catalog) ignores(source replica.Name) bool {
	return len(c.cfg.Tables) > 0 && !matchesAny(c.cfg.Tables, source)
}

func matchesAny(patterns []string, name tablestream.Name) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return tablestream.Matches(pattern, name) })
}

// inspect returns a table with its stored state, whoever owns it.
func (c *catalog) inspect(ctx context.Context, name replica.Name) (*storedTable, error) {
	if found, isPrefetched := c.prefetched[name]; isPrefetched {
		if !c.isPlanning {
			delete(c.prefetched, name)
		}
		return c.tableOf(name, found)
	}

	found, err := c.calls.inspect(ctx, name)
	if err != nil {
		return c.newTable(name), err
	}
	return c.tableOf(name, found)
}

func (c *catalog) tableOf(name replica.Name, found replica.Inspection) (t *storedTable, err error) {
	t = c.newTable(name)
	t.exists, t.revision, t.found = found.Exists, found.State.Revision, found
	if t.found.State.Data = nil; !found.State.IsDamaged {
		t.inspectedAt = time.Now()
	}
	if t.revision != 0 {
		if t.state, err = tablestate.Decode(found.State.Data); !t.exists {
			err = nil
		}
		t.inheritNames(&t.state)
	}
	return t, err
}

// prefetch inspects the replicas of some tables in one call, which saves a round trip for each table that the caller then
// finds. It does nothing unless the target is a Grouper. The results are used until forgetPrefetched is called. An error is
// ignored, since each table is then inspected alone and meets the error there.
func (c *catalog) prefetch(ctx context.Context, sources []replica.Name) {
	if !c.calls.canGroup() {
		return
	}

	var names []replica.Name
	for _, source := range sources {
		names = append(names, c.designer.TableNames(source)...)
	}
	found, err := c.calls.inspectAll(ctx, names)

	c.prefetched = map[replica.Name]replica.Inspection{}
	for i := 0; i < len(names) && err == nil; i++ {
		c.prefetched[names[i]] = found[i]
	}
}

func (c *catalog) forgetPrefetched() { c.prefetched, c.isPlanning = nil, false }

// nameRelatives renames the tables that a structure refers to, such as the parents of foreign keys, to their names in the target.
func (c *catalog) nameRelatives(ctx context.Context, s *tablestream.Structure) error {
	s.ForeignKeys = slices.DeleteFunc(s.ForeignKeys, func(key tablestream.ForeignKey) bool {
		if c.ignores(key.Parent) {
			s.Omit("foreign key "+key.Name, "the target does not have the table "+key.Parent.String())
		}
		return c.ignores(key.Parent)
	})
	s.ReferencedBy = slices.DeleteFunc(s.ReferencedBy, c.ignores)

	var relatives []*replica.Name
	for i := range s.ForeignKeys {
		relatives = append(relatives, &s.ForeignKeys[i].Parent)
	}
	for i := range s.ReferencedBy {
		relatives = append(relatives, &s.ReferencedBy[i])
	}
	return c.nameInTarget(ctx, relatives)
}

// nameInTarget replaces the names of some tables by those that their replicas have, or are likely to get.
func (c *catalog) nameInTarget(ctx context.Context, tables []*replica.Name) error {
	var undecided []*replica.Name
	var hashed []replica.Name // names with a hash; our table of such a name can only be the replica that is looked for
	for _, name := range tables {
		names := c.designer.TableNames(*name)
		if *name = names[0]; len(names) > 1 {
			undecided, hashed = append(undecided, name), append(hashed, names[1])
		}
	}

	found, err := c.calls.inspectAll(ctx, hashed)
	for i := 0; i < len(hashed) && err == nil; i++ {
		var t *storedTable
		if t, err = c.tableOf(hashed[i], found[i]); t.exists && t.state.Owner == c.cfg.Owner {
			*undecided[i] = hashed[i]
		}
	}
	return err
}
