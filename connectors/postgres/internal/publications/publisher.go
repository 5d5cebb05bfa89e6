package publications

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// ownComment begins the comment of a publication that a connector has made.
const ownComment = "Made by Penstock"

// tablesPerStatement limits the locks that one ALTER PUBLICATION takes.
const tablesPerStatement = 200

// IsOurs reports whether a connector has made a publication, which may be nil.
func IsOurs(p *server.Publication) bool {
	return p != nil && strings.HasPrefix(p.Comment, ownComment)
}

// CommentWithSlot is the comment of a publication whose connector was about to create its slot, too.
func CommentWithSlot(s *config.Settings) string {
	return ownComment + ", together with the slot " + s.Slot
}

// MayAddTables reports whether the connector adds the tables that its publications lack.
func (c *Coverage) MayAddTables() bool {
	isAllowed := c.Main == nil || IsOurs(c.Main) || c.settings.IsSet("publication.autocreate.mode")
	return c.settings.PublicationMode == "filtered" && isAllowed
}

// publisher changes publications and replica identities.
type publisher struct {
	*Coverage
	conn   *server.Conn
	status *relational.Status

	// mayAdd reports whether the time has come to add a table.
	mayAdd func(*server.Table) bool

	hasChanged bool // the coverage is out of date
	seamless   map[uint32]Seamless
}

// Publish brings the server in line with the configuration. It returns the new coverage, also with an error. streamed
// are the publications that the stream names.
func (c *Coverage) Publish(
	conn *server.Conn, status *relational.Status, streamed []string, mayAdd func(*server.Table) bool,
) (*Coverage, error) {
	p := &publisher{Coverage: c, conn: conn, status: status, mayAdd: mayAdd, seamless: map[uint32]Seamless{}}

	err := p.takeSteps(streamed,
		p.setIdentities, p.sendGeneratedColumns, p.replaceRootsByLeaves, p.dropWithoutIdentity, p.createMain, p.addTables)
	if !p.hasChanged { // it stays set only if a survey has failed
		p.Seamless = p.seamlessAdditions()
	}
	return p.Coverage, err
}

// ProtectWriters changes the connector's publication so that the server does not refuse the application's updates. It
// publishes generated columns where that is enough, and otherwise removes the tables that have no replica identity. Unlike
// the rest of Publish, this must also happen while the task is paused.
func (c *Coverage) ProtectWriters(conn *server.Conn, status *relational.Status) error {
	if conn.IsStandby {
		return nil
	}

	p := &publisher{Coverage: c, conn: conn, status: status}
	return p.takeSteps(nil, p.sendGeneratedColumns, p.dropWithoutIdentity)
}

// takeSteps goes on after a step has failed, and gives each step a coverage that is up to date.
func (p *publisher) takeSteps(streamed []string, steps ...func() error) error {
	var problems []error
	for _, step := range steps {
		problems = append(problems, step())
		if !p.hasChanged {
			continue
		}

		changed, err := Survey(p.settings, p.conn, streamed)
		if err != nil {
			return err
		}
		p.Coverage, p.hasChanged = changed, false
	}
	return errors.Join(problems...)
}

// run runs a statement. Its error has it, so that the user can run it.
func (p *publisher) run(statement string) error {
	if p.conn.IsStandby {
		return &refusedError{fmt.Errorf("the server is a standby, so run this on its primary: %.1000s", statement), statement}
	}

	err := p.conn.ExecUnlessLocked(statement)
	p.hasChanged = p.hasChanged || err == nil

	const duplicateObject, uniqueViolation = "42710", "23505"
	switch code := server.Code(err); {
	case err == nil:
		p.status.Log().Info("the database was changed", "statement", fmt.Sprintf("%.1000s", statement))
		return nil
	case code == duplicateObject || code == uniqueViolation || code == "42P01" || isConcurrentUpdate(err):
		p.hasChanged = true
		return fmt.Errorf("another session has been faster with %.200s: %s, so %w", statement, err.Error(), server.ErrNotYet)
	case code == server.CodeNoPrivilege:
		return &refusedError{fmt.Errorf("%w. Let a user with that right run this: %.1000s", err, statement), statement}
	}
	return fmt.Errorf("running %.200s: %w", statement, err)
}

// isConcurrentUpdate reports whether two sessions have changed a row of the catalog at once. PostgreSQL has no
// SQLSTATE for that.
func isConcurrentUpdate(err error) bool {
	return strings.Contains(err.Error(), "tuple concurrently updated")
}

// IdentityChanges returns the statements for replica.identity.autoset.values and replica.identity.
func (c *Coverage) IdentityChanges() (statements []string, tables []*server.Table) {
	for _, t := range c.Tables {
		i := slices.IndexFunc(c.settings.IdentityRules, func(r config.IdentityRule) bool { return r.Tables(t.ID.String()) })
		if i < 0 && c.settings.ReplicaIdentity == "auto" && c.settings.IsReplica && t.IsOwned && c.needsFullIdentity(t) {
			statements, tables = append(statements, FullIdentitySQL(t)), append(tables, t)
		}
		if i < 0 || !c.settings.IsCaptured(t.ID) {
			continue
		}

		rule := c.settings.IdentityRules[i]
		if t.Identity != rule.Identity || rule.Identity == pgoutput.IdentityIndex && t.IdentityIndex != rule.Index {
			statements = append(statements, "ALTER TABLE "+server.QuoteTable(t.ID)+" REPLICA IDENTITY "+rule.Clause)
			tables = append(tables, t)
		}
	}
	return statements, tables
}

func (p *publisher) setIdentities() error {
	statements, _ := p.IdentityChanges()
	var first error // one table must not hold up the others
	for _, statement := range statements {
		if err := p.run(statement); err != nil && first == nil {
			first = connectapi.ConfigError("replica.identity.autoset.values", err)
		}
	}
	return first
}

// sendGeneratedColumns brings the connector's own publication up to date after an upgrade of the server.
func (p *publisher) sendGeneratedColumns() error {
	isNeeded := slices.ContainsFunc(p.Tables, func(t *server.Table) bool { return t.UnsentColumn != "" && p.Main.Covers(t) })
	if !isNeeded || !IsOurs(p.Main) || p.Main.HasGenerated {
		return nil
	}
	return p.run(GeneratedColumnsSQL(p.Main.Name))
}

// GeneratedColumnsSQL returns the statement that makes a publication send generated columns.
func GeneratedColumnsSQL(publication string) string {
	return "ALTER PUBLICATION " + server.QuoteName(publication) + " SET (publish_generated_columns = stored)"
}

// dropWithoutIdentity takes tables that have lost their replica identity out of the connector's own publication. As long as
// they are in it, the server refuses to update them.
func (p *publisher) dropWithoutIdentity() error {
	if !IsOurs(p.Main) || p.conn.IsStandby {
		return nil
	}

	for _, t := range p.Tables {
		if _, isMember := p.Main.Members[t.OID]; !isMember || t.HasIdentity() {
			continue
		}
		if err := p.run(removalOf(p.Main.Name, t)); err != nil {
			return err
		}
		p.status.ShowWrongRows(conditions.ReplicaIdentityLost, t.ID, relational.Run(FullIdentitySQL(t)),
			"a table has lost its replica identity, so its updates and deletes are not sent until it has one again. "+
				"A snapshot may send its rows a second time")
	}
	return nil
}

// CheckCreation returns an error if the main publication is missing and must not be created.
func (c *Coverage) CheckCreation() error {
	s := c.settings
	withoutIdentity := c.TablesWhere(func(t *server.Table) bool { return !t.IsPartitioned && !t.IsUnlogged && !t.HasIdentity() })

	switch {
	case c.Main != nil:
	case s.PublicationMode == "disabled":
		forMain, _ := c.Missing()
		return connectapi.ConfigError("publication.name", fmt.Errorf("publication %s does not exist in database %s, and "+
			"publication.autocreate.mode is disabled. Run %.1000s", s.Publication, s.Target.Database, c.CreationFor(forMain)))
	case s.PublicationMode == "all_tables" && !s.AllowsBreaking && len(withoutIdentity) > 0:
		return connectapi.ConfigError("publication.autocreate.mode", fmt.Errorf("with a publication for all tables, the server "+
			"would refuse each UPDATE and DELETE on these, which have no replica identity: %s. Use filtered, or set "+
			"publication.allow.breaking=true, or fix each. %s", NameSome(withoutIdentity), c.IdentityAdvice(withoutIdentity[0])))
	}
	return nil
}

// CreationFor returns the statement that creates the main publication.
func (c *Coverage) CreationFor(tables []*server.Table) string {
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
	if err := p.CheckCreation(); err != nil || p.Main != nil {
		return err
	}
	slot, err := p.conn.Slot(p.settings.Slot)
	if err != nil {
		return err
	}

	comment := ownComment
	if slot == nil {
		comment = CommentWithSlot(p.settings)
	}
	var tables []*server.Table // the others come in addTables
	if p.conn.IsStandby {
		tables, _ = p.Missing()
	}
	return p.run(p.CreationFor(tables) + p.finishCreation(p.settings.Publication, comment))
}

// finishCreation returns the statements that follow CREATE PUBLICATION.
func (p *publisher) finishCreation(name, comment string) (statements string) {
	if p.conn.Version >= 18 {
		statements = "; " + GeneratedColumnsSQL(name)
	}
	return statements + "; COMMENT ON PUBLICATION " + server.QuoteName(name) + " IS " + server.QuoteText(comment)
}

func (p *publisher) addTables() error {
	if p.Main == nil || !p.MayAddTables() {
		return nil
	}
	forMain, forInserts := p.Missing()

	name := p.settings.InsertPublication()
	if len(forInserts) > 0 && p.Inserts == nil {
		statement := fmt.Sprintf("CREATE PUBLICATION %s WITH (publish = 'insert, truncate', publish_via_partition_root = %t)",
			server.QuoteName(name), p.isViaRoot())
		if err := p.run(statement + p.finishCreation(name, ownComment)); err != nil {
			return errors.Join(err, p.addTo(p.Main.Name, forMain))
		}
	}
	return errors.Join(p.addTo(p.Main.Name, forMain), p.addTo(name, forInserts))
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
			if err := p.run(AdditionOf(publication, some)); err != nil {
				return err
			}
			p.noteEmptyLeaves(some)
		}
	}
	return nil
}

// AdditionOf returns the statement that adds tables to a publication.
func AdditionOf(publication string, tables []*server.Table) string {
	return "ALTER PUBLICATION " + server.QuoteName(publication) + " ADD TABLE " + server.ListTables(tables)
}

func removalOf(publication string, t *server.Table) string {
	return "ALTER PUBLICATION " + server.QuoteName(publication) + " DROP TABLE ONLY " + server.QuoteTable(t.ID)
}

// RemoveMembers removes all tables from a publication, in transactions that take few locks.
func (c *Coverage) RemoveMembers(conn *server.Conn, p *server.Publication) error {
	members := c.TablesWhere(func(t *server.Table) bool { return p.Members[t.OID].OID != 0 })

	// Each member takes two locks. A locked table must not hold up the others.
	var first error
	for some := range slices.Chunk(members, tablesPerStatement/2) {
		err := conn.Exec("ALTER PUBLICATION " + server.QuoteName(p.Name) + " DROP TABLE " + server.ListTables(some))
		first = cmp.Or(first, err)
	}
	return first
}

// FullIdentitySQL returns the statement that makes the server log whole old rows of a table.
func FullIdentitySQL(table *server.Table) string {
	return "ALTER TABLE " + server.QuoteTable(table.ID) + " REPLICA IDENTITY FULL"
}
