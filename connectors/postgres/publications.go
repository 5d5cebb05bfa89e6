package postgres

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// ownComment begins the comment of a publication that a connector has made.
const ownComment = "Made by Penstock"

// tablesPerStatement limits the locks that one ALTER PUBLICATION takes.
const tablesPerStatement = 200

func isOurs(p *server.Publication) bool {
	return p != nil && strings.HasPrefix(p.Comment, ownComment)
}

// commentWithSlot is the comment of a publication whose connector was about to create its slot, too.
func (s *settings) commentWithSlot() string {
	return ownComment + ", together with the slot " + s.Slot
}

// mayAddTables reports whether the connector adds the tables that its publications lack.
func (c *coverage) mayAddTables() bool {
	isAllowed := c.main == nil || isOurs(c.main) || c.settings.isSet("publication.autocreate.mode")
	return c.settings.PublicationMode == "filtered" && isAllowed
}

// publisher changes publications and replica identities.
type publisher struct {
	*coverage
	conn   *server.Conn
	status *relational.Status

	// mayAdd reports whether the time has come to add a table.
	mayAdd func(*server.Table) bool

	hasChanged bool // the coverage is out of date
}

// publish brings the server in line with the configuration. It returns the new coverage, also with an error.
func (t *task) publish(c *coverage, mayAdd func(*server.Table) bool) (*coverage, error) {
	p := &publisher{coverage: c, conn: t.conn, status: t.status, mayAdd: mayAdd}

	var problems []error
	for _, step := range []func() error{p.setIdentities, p.sendGeneratedColumns, p.protectWriters, p.createMain, p.addTables} {
		problems = append(problems, step())
		if !p.hasChanged {
			continue
		}

		changed, err := t.settings.survey(t.conn, t.offset.Publications)
		if err != nil {
			return p.coverage, err
		}
		p.coverage, p.hasChanged = changed, false
	}
	return p.coverage, errors.Join(problems...)
}

// run runs a statement. Its error has it, so that the user can run it.
func (p *publisher) run(statement string) error {
	if p.conn.IsStandby {
		return &refusedError{fmt.Errorf("the server is a standby, so run this on its primary: %.1000s", statement), statement}
	}

	err := p.conn.Exec(statement)
	p.hasChanged = p.hasChanged || err == nil

	const duplicateObject, uniqueViolation = "42710", "23505"
	switch code := server.Code(err); {
	case err == nil:
		p.status.Log().Info("the database was changed", "statement", fmt.Sprintf("%.1000s", statement))
		return nil
	case code == duplicateObject || code == uniqueViolation || code == "42P01":
		return fmt.Errorf("another session has been faster with %.200s: %s, so %w", statement, err.Error(), errNotYet)
	case code == server.CodeNoPrivilege:
		return &refusedError{fmt.Errorf("%w. Let a user with that right run this: %.1000s", err, statement), statement}
	}
	return fmt.Errorf("running %.200s: %w", statement, err)
}

// identityChanges returns the statements for replica.identity.autoset.values.
func (c *coverage) identityChanges() (statements []string, tables []*server.Table) {
	for _, t := range c.Tables {
		i := slices.IndexFunc(c.settings.identities, func(r identityRule) bool { return r.tables(t.ID.String()) })
		if i < 0 || !c.settings.captures(t.ID) {
			continue
		}

		rule := c.settings.identities[i]
		if t.Identity != rule.identity || rule.identity == pgoutput.IdentityIndex && t.IdentityIndex != rule.index {
			statements = append(statements, "ALTER TABLE "+server.QuoteTable(t.ID)+" REPLICA IDENTITY "+rule.clause)
			tables = append(tables, t)
		}
	}
	return statements, tables
}

func (p *publisher) setIdentities() error {
	statements, _ := p.identityChanges()
	for _, statement := range statements {
		if err := p.run(statement); err != nil {
			return connectapi.ConfigError("replica.identity.autoset.values", err)
		}
	}
	return nil
}

// sendGeneratedColumns brings the connector's own publication up to date after an upgrade of the server.
func (p *publisher) sendGeneratedColumns() error {
	isNeeded := slices.ContainsFunc(p.Tables, func(t *server.Table) bool { return t.UnsentColumn != "" && p.main.Covers(t) })
	if !isNeeded || !isOurs(p.main) || p.main.HasGenerated {
		return nil
	}
	return p.run(generatedColumnsSQL(p.main.Name))
}

func generatedColumnsSQL(publication string) string {
	return "ALTER PUBLICATION " + server.QuoteName(publication) + " SET (publish_generated_columns = stored)"
}

// protectWriters takes tables that have lost their replica identity out of the connector's own publication. As long as
// they are in it, the server refuses to update them.
func (p *publisher) protectWriters() error {
	if !isOurs(p.main) || p.conn.IsStandby {
		return nil
	}

	for _, t := range p.Tables {
		if _, isMember := p.main.Members[t.OID]; !isMember || t.HasIdentity() {
			continue
		}
		if err := p.run("ALTER PUBLICATION " + server.QuoteName(p.main.Name) + " DROP TABLE ONLY " + server.QuoteTable(t.ID)); err != nil {
			return err
		}
		p.status.ShowWrongRows(codeReplicaIdentityLost, t.ID, relational.Run(fullIdentitySQL(t)),
			"a table has lost its replica identity, so its updates and deletes are not sent until it has one again. "+
				"A snapshot may send its rows a second time")
	}
	return nil
}

// checkCreation returns an error if the main publication is missing and must not be created.
func (c *coverage) checkCreation() error {
	s := c.settings
	withoutIdentity := c.tablesWhere(func(t *server.Table) bool { return !t.IsPartitioned && !t.IsUnlogged && !t.HasIdentity() })

	switch {
	case c.main != nil:
	case s.PublicationMode == "disabled":
		forMain, _ := c.missing()
		return connectapi.ConfigError("publication.name", fmt.Errorf("publication %s does not exist in database %s, and "+
			"publication.autocreate.mode is disabled. Run %.1000s", s.Publication, s.target.Database, c.creationFor(forMain)))
	case s.PublicationMode == "all_tables" && !s.AllowsBreaking && len(withoutIdentity) > 0:
		return connectapi.ConfigError("publication.autocreate.mode", fmt.Errorf("with a publication for all tables, the server "+
			"would refuse each UPDATE and DELETE on these, which have no replica identity: %s. Use filtered, or set "+
			"publication.allow.breaking=true, or mend each. %s", nameSome(withoutIdentity), c.identityAdvice(withoutIdentity[0])))
	}
	return nil
}

// creationFor returns the statement that creates the main publication.
func (c *coverage) creationFor(tables []*server.Table) string {
	statement := "CREATE PUBLICATION " + server.QuoteName(c.settings.Publication)
	switch {
	case c.settings.PublicationMode == "all_tables":
		statement += " FOR ALL TABLES"
	case len(tables) > 0:
		statement += " FOR TABLE " + server.ListTables(tables)
	}

	if c.isViaRoot() {
		statement += " WITH (publish_via_partition_root = true)"
	}
	return statement
}

func (p *publisher) createMain() error {
	if err := p.checkCreation(); err != nil || p.main != nil {
		return err
	}
	slot, err := p.conn.Slot(p.settings.Slot)
	if err != nil {
		return err
	}

	comment := ownComment
	if slot == nil {
		comment = p.settings.commentWithSlot()
	}
	var tables []*server.Table // the others come in addTables
	if p.conn.IsStandby {
		tables, _ = p.missing()
	}
	return p.run(p.creationFor(tables) + p.finishCreation(p.settings.Publication, comment))
}

// finishCreation returns the statements that follow CREATE PUBLICATION.
func (p *publisher) finishCreation(name, comment string) (statements string) {
	if p.conn.Version >= 18 {
		statements = "; " + generatedColumnsSQL(name)
	}
	return statements + "; COMMENT ON PUBLICATION " + server.QuoteName(name) + " IS " + server.QuoteText(comment)
}

func (p *publisher) addTables() error {
	if p.main == nil || !p.mayAddTables() {
		return nil
	}
	forMain, forInserts := p.missing()

	name := p.settings.insertPublication()
	if len(forInserts) > 0 && p.inserts == nil {
		statement := fmt.Sprintf("CREATE PUBLICATION %s WITH (publish = 'insert, truncate', publish_via_partition_root = %t)",
			server.QuoteName(name), p.isViaRoot())
		if err := p.run(statement + p.finishCreation(name, ownComment)); err != nil {
			return errors.Join(err, p.addTo(p.main.Name, forMain))
		}
	}
	return errors.Join(p.addTo(p.main.Name, forMain), p.addTo(name, forInserts))
}

func (p *publisher) addTo(publication string, tables []*server.Table) error {
	// Tables of other users come last, so that the error for them holds up no other table.
	var own, foreign []*server.Table
	for _, t := range tables {
		switch {
		case !p.mayAdd(t):
		case t.IsOwned:
			own = append(own, t)
		default:
			foreign = append(foreign, t)
		}
	}

	for _, group := range [][]*server.Table{own, foreign} {
		for some := range slices.Chunk(group, tablesPerStatement) {
			if err := p.run(additionOf(publication, some)); err != nil {
				return err
			}
		}
	}
	return nil
}

func additionOf(publication string, tables []*server.Table) string {
	return "ALTER PUBLICATION " + server.QuoteName(publication) + " ADD TABLE " + server.ListTables(tables)
}

// describeUnpublished returns the problem with the captured tables whose changes are not sent.
func (c *coverage) describeUnpublished() problem {
	var texts, statements []string
	var unlogged, hidden, absent []*server.Table
	for _, t := range c.unpublished() {
		switch {
		case t.IsUnlogged:
			unlogged = append(unlogged, t)
		case c.main.Covers(t) || c.inserts.Covers(t):
			hidden = append(hidden, t)
		case !c.mayAddTables():
			absent = append(absent, t)
		}
	}

	unlogged = append(unlogged, c.unloggedPartitions()...)

	if len(absent) > 0 {
		if !slices.ContainsFunc(absent, func(t *server.Table) bool { return !t.HasIdentity() }) { // see I4
			statements = append(statements, additionOf(c.settings.Publication, absent[:min(len(absent), 5)]))
		}
		texts = append(texts, fmt.Sprintf("no changes are sent of %s, since publication %s does not have them. Leave them out with "+
			"table.include.list, or set publication.autocreate.mode=filtered, or give them a replica identity and run %s",
			nameSome(absent), c.settings.Publication, additionOf(c.settings.Publication, absent[:min(len(absent), 5)])))
	}
	if len(unlogged) > 0 {
		statements = append(statements, "ALTER TABLE "+server.QuoteTable(unlogged[0].ID)+" SET LOGGED")
		texts = append(texts, fmt.Sprintf("no changes are sent of %s, since they are unlogged. Leave them out, or run ALTER TABLE %s "+
			"SET LOGGED", nameSome(unlogged), server.QuoteTable(unlogged[0].ID)))
	}
	if len(hidden) > 0 {
		texts = append(texts, fmt.Sprintf("no changes are sent of %s, since the publication sends them under the name of their "+
			"partitioned table. Capture that one", nameSome(hidden)))
	}
	if roots := c.silentRoots(); len(roots) > 0 {
		texts = append(texts, fmt.Sprintf("no rows are sent of %s, since they come under the names of the partitions. Capture "+
			"those, or set publish.via.partition.root=true; if the publication exists, also run ALTER PUBLICATION %s SET "+
			"(publish_via_partition_root = true)", nameSome(roots), server.QuoteName(c.settings.Publication)))
	}
	if roots := c.mismatchedRoots(); len(roots) > 0 {
		texts = append(texts, fmt.Sprintf("deletes and changes of keys are incomplete for %s, since the log has other columns of "+
			"old rows than the partitioned table names. Give it and its partitions, such as %s, the same key and replica identity",
			nameSome(roots), roots[0].MismatchedPartition().ID))
	}
	return problem{strings.Join(texts, ". Also, "), strings.Join(statements, "; ")}
}

// describeRefusedUpdates returns the problem with the tables whose updates the publication makes fail.
func (c *coverage) describeRefusedUpdates() problem {
	tables := c.refusingUpdates()
	if len(tables) == 0 {
		return problem{}
	}

	p := problem{text: fmt.Sprintf("the server refuses each UPDATE and DELETE on %s, since they are in publication %s and "+
		"have no replica identity. %s", nameSome(tables), c.main.Name, c.identityAdvice(tables[0]))}
	if tables[0].UnsentColumn == "" {
		p.statement = fullIdentitySQL(tables[0])
	}
	return p
}

// identityAdvice returns the sentences that tell a user how to give a table a replica identity.
func (c *coverage) identityAdvice(t *server.Table) string {
	if t.UnsentColumn == "" {
		return "Give " + t.ID.String() + " a primary key and REPLICA IDENTITY DEFAULT, or run " + fullIdentitySQL(t)
	}
	return fmt.Sprintf("That of %s does not count, since its generated column %s is not published. If that is virtual, give the "+
		"table a primary key and REPLICA IDENTITY DEFAULT. If it is stored, run %s",
		t.ID, t.UnsentColumn, generatedColumnsSQL(c.settings.Publication))
}

// describeMissingOperations returns the problem with a publication that lacks an operation which is not skipped.
func (c *coverage) describeMissingOperations() problem {
	p := c.main
	if p == nil {
		return problem{}
	}
	lacks := func(op cdc.Operation, isPublished bool) bool {
		return !isPublished && !slices.Contains(c.settings.SkippedOperations, string(op))
	}
	lacksRows := lacks(cdc.Create, p.HasInserts) || lacks(cdc.Update, p.HasUpdates) || lacks(cdc.Delete, p.HasDeletes)
	if !lacksRows && !lacks(cdc.Truncate, p.HasTruncates) {
		return problem{}
	}

	statement := "ALTER PUBLICATION " + server.QuoteName(p.Name) + " SET (publish = 'insert, update, delete, truncate')"
	text := fmt.Sprintf("publication %s leaves out inserts, updates, deletes or truncates. If that is meant, list them in "+
		"skipped.operations. Otherwise run %s", p.Name, statement)
	return problem{text, statement}
}
