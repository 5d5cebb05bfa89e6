package publications

import (
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Losses returns an error for each reason why the WAL would lack changes of captured tables, unless the user has accepted that.
func (c *Coverage) Losses() []error {
	if !c.settings.Streams || c.settings.IsReplica {
		return nil
	}

	errs := []error{c.checkIdentities(), c.checkUnlogged(), c.checkMembers(), c.checkProblem(c.DescribeMissingOperations().Text)}
	for _, text := range c.describeRoots() {
		errs = append(errs, c.checkProblem(text))
	}
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

func (c *Coverage) checkIdentities() error {
	tables := slices.DeleteFunc(c.InsertOnly(), c.mayLackIdentity)
	if len(tables) == 0 {
		return nil
	}

	leaf := tables[0].FirstLeaf(func(leaf *server.Table) bool { return !leaf.HasIdentity() })
	loss := cdc.Loss{Instead: "send only the inserts of such a table, name it in table.insert.only.list"}
	return c.settings.CheckLoss(loss, "the WAL can't have the updates and deletes of %s, for lack of a replica identity. %s",
		NameSome(tables), c.IdentityAdvice(leaf))
}

// mayLackIdentity reports whether the user has decided what becomes of a table without a replica identity.
func (c *Coverage) mayLackIdentity(t *server.Table) bool {
	s := c.settings
	skips := func(op sourcedb.Operation) bool { return slices.Contains(s.SkippedOperations, string(op)) }
	isSet := func(r config.IdentityRule) bool {
		return r.Identity != pgoutput.IdentityDefault && r.Tables(t.ID.String())
	}

	return s.IsInsertOnly(t.ID.String()) || skips(sourcedb.Update) && skips(sourcedb.Delete) || slices.ContainsFunc(s.IdentityRules, isSet) ||
		s.AllowsBreaking && s.PublicationMode == "all_tables"
}

const leaveOut = "leave the table out, name it in table.exclude.list. To send only its snapshots"

func (c *Coverage) checkUnlogged() error {
	tables := append(c.TablesWhere(func(t *server.Table) bool { return t.IsUnlogged && c.wants(t) }), c.unloggedPartitions()...)
	if len(tables) == 0 {
		return nil
	}

	loss := config.LossOfChanges("run ALTER TABLE "+server.QuoteTable(tables[0].ID)+" SET LOGGED", leaveOut)
	return c.settings.CheckLoss(loss, "the WAL has no change of an unlogged table, such as %s", NameSome(tables))
}

const modeKey = "publication.autocreate.mode"

// UserChoosesMembers returns the settings with which the user says that the publication decides which tables are streamed.
func UserChoosesMembers() []cdc.Choice {
	return []cdc.Choice{{Key: modeKey, Value: "disabled"}, {Key: modeKey, Value: "no_tables"}}
}

// checkMembers finds the tables that a publication of somebody else lacks.
func (c *Coverage) checkMembers() error {
	if c.Main == nil || c.MayAddTables() {
		return nil
	}
	tables := slices.DeleteFunc(c.unpublished(), func(t *server.Table) bool { return t.IsUnlogged })
	if len(tables) == 0 {
		return nil
	}

	loss := config.LossOfChanges(fmt.Sprintf("set %s=filtered, or give the table a replica identity and run %s",
		modeKey, AdditionOf(c.Main.Name, tables[:1])), leaveOut, UserChoosesMembers()...)
	return c.settings.CheckLoss(loss, "publication %s sends no change of %s", c.Main.Name, NameSome(tables))
}

// checkProblem takes a text that names its own remedy, or an empty one.
func (c *Coverage) checkProblem(text string) error {
	if text == "" {
		return nil
	}
	return c.settings.CheckLoss(config.LossOfChanges("", "go on with a warning"), "%s", text)
}
