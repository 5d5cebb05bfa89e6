package sink

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
)

// maxDroppedArchives is how many archives in a row a user may have dropped before the later ones are no longer found. Not all
// targets can list their tables, so archives are found by trying their numbers.
const maxDroppedArchives = 8

// findOurs returns the table that the connector has written for a topic, or nil.
func (c *catalog) findOurs(ctx context.Context, topic string, source replica.Name) (*storedTable, error) {
	for _, name := range c.designer.TableNames(source) {
		t, err := c.inspect(ctx, c.shared.NameOf(name, topic))
		if err != nil {
			return nil, err
		}
		if t.isOurs(topic) {
			return t, nil
		}
	}
	return nil, nil
}

// findWithArchives returns the table of a topic if it exists, and then the tables that were archived under its name.
func (c *catalog) findWithArchives(
	ctx context.Context, topic string, source replica.Name,
) (found []*storedTable, _ error) {
	t, err := c.findOurs(ctx, topic, source)
	if err != nil {
		return nil, err
	}
	if t != nil {
		found = append(found, t)
	}

	// One server's part of a merged table is never archived.
	if c.shared != nil {
		return found, nil
	}
	if t == nil {
		// If a table that is not ours has the name, the archives under that name are not ours either.
		if t, err = c.inspect(ctx, c.designer.TableNames(source)[0]); err != nil || t.exists {
			return nil, err
		}
	}

	archives, err := c.findArchives(ctx, t)
	return append(found, archives...), err
}

// findArchives returns the tables that were archived under the name of a table.
func (c *catalog) findArchives(ctx context.Context, t *storedTable) (found []*storedTable, _ error) {
	if c.cfg.Copy != "" { // it archives nothing, and for an export every name exists
		return nil, nil
	}

	for number, misses := 1, 0; misses <= maxDroppedArchives; number++ {
		archived, err := c.inspect(ctx, t.archiveName(number))
		if err != nil {
			return nil, err
		}
		if misses++; !archived.exists {
			continue
		}

		misses = 0
		owner := archived.state.Owner
		if archived.state.Topic == "" && (owner == c.cfg.Owner || slices.Contains(t.state.FormerOwners, owner)) {
			found = append(found, archived)
		}
	}
	return found, nil
}
