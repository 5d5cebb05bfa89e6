package sink

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/internal/engine/sink/contract"
	"github.com/penstockio/penstock/connect-api/internal/engine/sink/tablestate"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// catalog finds tables in the target, and decides which of them the connector may write.
type catalog struct {
	*parts
	identities map[string]string // by topic, see contract.Identifier. They outlast the replicas
}

// find returns the table for a topic, one that may be adopted, or a free name (I2). It changes nothing.
func (c *catalog) find(ctx context.Context, topic string, d *tablestream.Definition) (*storedTable, error) {
	source := d.Name
	var first *storedTable
	var obstacle error
	for _, name := range c.designer.TableNames(source) {
		t, err := c.inspect(ctx, name)
		switch s := &t.state; {
		case err != nil:
			return nil, err
		case t.isOurs(topic):
			return t, c.checkCutoverMark(ctx, name)
		case first != nil || obstacle != nil || c.isOfNamesake(name, d):
		case s.Version != 0 && s.Owner == c.cfg.Owner && s.Topic != topic: // another of our tables has the name
		case t.mayAttach():
			first = t
		case !t.exists || c.mayTake(s, source):
			first, obstacle = t, c.checkCutoverMark(ctx, name)
		default:
			obstacle = cmp.Or[error](c.checkCutoverMark(ctx, name), notOursError{c.notOurs(t, source)})
		}
	}

	switch {
	case obstacle != nil:
		return nil, obstacle
	case first == nil:
		return nil, &contract.BlockedError{
			Err: errors.New("other tables have all names that it can get. Give it another with \"to\" in its rule"),
		}
	}
	return first, nil
}

// isOfNamesake reports whether a name belongs to an older table of the source.
func (c *catalog) isOfNamesake(name contract.Name, d *tablestream.Definition) bool {
	folder, mayFold := c.target.(contract.CaseFolder)
	return slices.ContainsFunc(d.Namesakes, func(older contract.Name) bool {
		taken := c.designer.TableNames(older)[0]
		isAlike := mayFold && folder.FoldsTableNames() && strings.EqualFold(taken.String(), name.String())
		return !c.ignores(older) && (taken == name || isAlike)
	})
}

// ignores reports whether replica.tables leaves a table out.
func (c *catalog) ignores(source contract.Name) bool {
	return len(c.cfg.Tables) > 0 && !matchesAny(c.cfg.Tables, source)
}

func matchesAny(patterns []string, name tablestream.Name) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return tablestream.Matches(pattern, name) })
}

// inspect returns a table with its stored state, whoever owns it.
func (c *catalog) inspect(ctx context.Context, name contract.Name) (*storedTable, error) {
	exists, stored, err := c.target.Inspect(ctx, name)
	t := &storedTable{parts: c.parts, name: name, exists: exists, revision: stored.Revision}
	if !stored.IsDamaged {
		t.inspectedAt = time.Now()
	}
	if err == nil && stored.Revision != 0 {
		if t.state, err = tablestate.Decode(stored.Data); !exists {
			err = nil
		}
	}
	return t, err
}

// nameRelatives renames the tables that a structure refers to, such as the parents of foreign keys, to their names in the target.
func (c *catalog) nameRelatives(ctx context.Context, s *tablestream.Structure) (err error) {
	s.ForeignKeys = slices.DeleteFunc(s.ForeignKeys, func(key tablestream.ForeignKey) bool {
		if c.ignores(key.Parent) {
			s.Omit("foreign key "+key.Name, "the target does not have the table "+key.Parent.String())
		}
		return c.ignores(key.Parent)
	})
	s.ReferencedBy = slices.DeleteFunc(s.ReferencedBy, c.ignores)

	for i := 0; i < len(s.ForeignKeys) && err == nil; i++ {
		s.ForeignKeys[i].Parent, err = c.nameInTarget(ctx, s.ForeignKeys[i].Parent)
	}
	for i := 0; i < len(s.ReferencedBy) && err == nil; i++ {
		s.ReferencedBy[i], err = c.nameInTarget(ctx, s.ReferencedBy[i])
	}
	return err
}

// nameInTarget returns the name that the replica of a table has, or is likely to get.
func (c *catalog) nameInTarget(ctx context.Context, source contract.Name) (contract.Name, error) {
	names := c.designer.TableNames(source)
	if len(names) == 1 {
		return names[0], nil
	}

	hashed, err := c.inspect(ctx, names[1]) // no other table gets that name
	if err == nil && hashed.exists && hashed.state.Owner == c.cfg.Owner {
		return names[1], nil
	}
	return names[0], err
}
