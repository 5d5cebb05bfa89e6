package publications

import (
	"math"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// AssumePublished changes the coverage as [Coverage.Publish] would change the server, and returns those changes. The server stays
// as it is. version is its major version.
func (c *Coverage) AssumePublished(version int) (changes []tablescan.SourceChange) {
	statements, tables := c.IdentityChanges()
	for i, t := range tables {
		changes = append(changes, tablescan.SourceChange{Kind: "replica identity", Name: t.ID.String(), Detail: statements[i]})
		if statements[i] == FullIdentitySQL(t) {
			t.AssumeFullIdentity()
		}
	}

	change := tablescan.SourceChange{Kind: "publication", Name: c.settings.Publication}
	isNew := c.Main == nil && c.CheckCreation() == nil
	if isNew {
		c.assumeCreated(version)
		change.Detail = "it is created"
	}

	if added := c.assumeAdded(); len(added) > 0 && isNew {
		change.Detail += " with " + NameSome(added)
	} else if len(added) > 0 {
		change.Detail = "it gets " + NameSome(added)
	}
	if change.Detail != "" {
		changes = append(changes, change)
	}
	return changes
}

func (c *Coverage) assumeCreated(version int) {
	c.Main = &server.Publication{
		Name:           c.settings.Publication,
		Comment:        ownComment,
		IsOwned:        true,
		IsForAllTables: c.settings.PublicationMode == "all_tables",
		IsViaRoot:      c.isViaRoot(),
		HasGenerated:   version >= 18,
		HasInserts:     true,
		HasUpdates:     true,
		HasDeletes:     true,
		HasTruncates:   true,
		Members:        map[uint32]server.Member{},
	}
	c.Publications[c.Main.Name] = c.Main
}

// assumeAdded returns the tables that it adds to the main publication. The server would refuse those of other users.
func (c *Coverage) assumeAdded() []*server.Table {
	if c.Main == nil || !c.MayAddTables() {
		return nil
	}

	missing, _ := c.Missing()
	added := slices.DeleteFunc(missing, func(t *server.Table) bool { return !t.IsOwned })
	for _, t := range added {
		c.Main.Members[t.OID] = server.Member{OID: math.MaxUint32} // it is newer than all others
	}
	return added
}
