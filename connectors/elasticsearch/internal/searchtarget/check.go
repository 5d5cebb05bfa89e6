package searchtarget

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// A server has no dry run for creating an index, and simulating a template needs a privilege on the cluster. But it checks the
// settings of a new index first, then its mapping, and then its aliases, all before it stores anything. So the check asks for the
// real index with an alias whose filter no server can parse. An error about that filter means that the rest is fine. The request
// never succeeds, so there is nothing to remove, even after a kill.

const unknownQuery = "penstock_check"

// CheckDefinition implements [replica.Rebuilder].
func (t *Target) CheckDefinition(ctx context.Context, of *replica.Table) error {
	if !slices.ContainsFunc(of.Columns, func(c replica.Column) bool { return c.Type.Contains(hasUserSettings) }) {
		return nil
	}
	present, err := t.resolve(ctx, of.Name.Table)
	if err != nil {
		return err
	}

	verdict := t.tryDefinition(ctx, of, present)
	if _, isInvalid := errors.AsType[invalidError](verdict); !isInvalid {
		return verdict
	}

	// If the server also refuses an index without any fields or settings of the user's, those are not the cause.
	if err := t.tryDefinition(ctx, &replica.Table{Name: of.Name}, present); err != nil {
		return err
	}
	return blameUser(of, verdict)
}

// tryDefinition returns the error that the creation of a table's next index would have.
func (t *Target) tryDefinition(ctx context.Context, of *replica.Table, present indices) error {
	definition, err := t.definitionOf(ctx, of, present, 0)
	if err != nil {
		return err
	}
	if err := t.keepPreparedFields(ctx, of, mapping.Properties(definition.Mappings)); err != nil {
		return err
	}

	name := of.Name.Table
	definition.Settings[hiddenSetting] = true
	definition.Aliases = map[string]map[string]any{retiredAlias(name): {"is_hidden": true, "filter": object{unknownQuery: object{}}}}

	switch err := t.requestIndex(ctx, "checking the mapping of index "+name, newIndexName(name), definition); {
	case err == nil: // a server that does not parse filters has created the index
		return t.dropOwn(ctx, retiredAlias(name))
	case strings.Contains(err.Error(), "filter for alias"):
		return nil
	default:
		return err
	}
}
