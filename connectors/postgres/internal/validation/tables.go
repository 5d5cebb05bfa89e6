package validation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
)

const (
	// maxCheckedTables limits the tables that are checked one by one. A database may have a hundred thousand.
	maxCheckedTables = 2000

	// maxFindingsOfKind limits how many tables or columns are named with the same problem.
	maxFindingsOfKind = 5
)

// tableChecker checks single tables.
type tableChecker struct {
	*checker
	factory *captures.Factory

	counts  map[string]int                // of the findings, by their format
	columns map[sourcedb.TableID][]string // of the tables that were checked
	types   []string                      // of those columns, as schema.table.type
	topics  map[string]sourcedb.TableID
	risks   cdc.Risks
}

// checkReload returns an error if a reload can't read its tables.
func (c *checker) checkReload() error {
	coverage, err := publications.Survey(c.Settings, c.conn, nil)
	if err != nil {
		return err
	}
	var captured []sourcedb.TableID
	for _, table := range coverage.Readable() {
		captured = append(captured, table.ID)
	}

	return c.CheckReload(captured, func(id sourcedb.TableID) (bool, error) {
		table := coverage.TableNamed(id)
		if table.HasKey {
			return true, nil
		}

		definitions, err := c.conn.Definitions(table.OID)
		relation := cmp.Or(definitions[table.OID], &server.Definition{}).Relation(table, nil)
		return len(c.ConfiguredKey(id, shapes.Shape{Relation: relation}.Names())) > 0, err
	})
}

func (c *checker) checkSignalTable() {
	const key = "signal.data.collection"
	if c.SignalTable == "" {
		return
	}

	schema, name, _ := strings.Cut(c.SignalTable, ".")
	tables := c.coverage.TablesWhere(func(t *server.Table) bool { return strings.EqualFold(t.ID.String(), c.SignalTable) })
	switch {
	case schema == "" || name == "":
		c.Warn(key, "%s=%s names no table, so no signals are read from it; the form is schema.table", key, c.SignalTable)
	case len(tables) == 0:
		c.Warn(key, "there is no table %s. Run: CREATE TABLE %s (id text PRIMARY KEY, type text NOT NULL, data text)",
			c.SignalTable, server.QuoteTable(sourcedb.TableID{Namespace: schema, Name: name}))
	case c.coverage.Main != nil && !c.coverage.MayAddTables() &&
		c.coverage.PublicationOf(tables[0], c.coverage.PublicationNames()) == nil:
		c.Warn(key, "no signals come from table %s, since it is not published. Run %s",
			c.SignalTable, publications.AdditionOf(c.Publication, tables[:1]))
	}
}

func (c *checker) checkTables() {
	tables := c.coverage.Readable()
	c.checkIncludeLists()
	c.checkForeignTables()

	isComplete := len(tables) <= maxCheckedTables
	if !isComplete && !c.IsReplica { // a pipeline shows what is wrong with each table
		c.Warn("table.include.list", "table %s and those after it were not checked", tables[maxCheckedTables].ID)
	}
	tables = tables[:min(len(tables), maxCheckedTables)]

	var oids []uint32
	for _, table := range tables {
		oids = append(oids, table.OID)
	}
	definitions, err := c.conn.Definitions(oids...)
	if !c.Succeeded(err) {
		return
	}
	facts, err := c.conn.FactsOf(oids)
	if !c.Succeeded(err) {
		return
	}

	t := &tableChecker{
		checker: c,
		factory: captures.NewFactory(c.Settings, connectapi.StringSchema, nil),
		counts:  map[string]int{},
		columns: map[sourcedb.TableID][]string{},
		topics:  map[string]sourcedb.TableID{},
	}
	for _, table := range tables {
		if definition := definitions[table.OID]; definition != nil {
			t.checkRights(table, facts[table.OID])
			t.checkColumns(table, definition, facts[table.OID])
		}
	}
	c.Findings = append(c.Findings, t.risks.Warnings(c.Settings.Settings.Settings)...)
	if c.IsReplica {
		t.checkReplicas(definitions)
	}
	if isComplete && len(tables) > 0 {
		c.Findings = slices.Concat(c.Findings, c.IdlePatterns(t.columns), c.IdleTypePatterns(t.types))
	}
}

// checkIncludeLists looks for patterns that match nothing, which is most often a mistake.
func (c *checker) checkIncludeLists() {
	captured := c.coverage.TablesWhere(func(t *server.Table) bool { return c.IsCaptured(t.ID) })
	check := func(key, list, advice string, nameOf func(*server.Table) string) {
		for _, pattern := range cdc.SplitPatterns(list) {
			matches := c.NewMatcher(key, pattern)
			if !slices.ContainsFunc(captured, func(t *server.Table) bool { return matches(nameOf(t)) }) {
				c.Warn(key, "%s matches no captured table of database %s yet%s", pattern, c.Target.Database, advice)
			}
		}
	}

	check("table.include.list", c.TableInclude, "; names are schema.table, such as public.orders",
		func(t *server.Table) string { return t.ID.String() })
	check("schema.include.list", c.SchemaInclude, "", func(t *server.Table) string { return t.ID.Namespace })
	if len(captured) == 0 && c.TableInclude == "" && c.SchemaInclude == "" {
		c.Warn("database.dbname", "database %s has no captured table yet", c.Target.Database)
	}

	for _, pattern := range cdc.SplitPatterns(c.TableExclude) {
		matches := c.NewMatcher("table.exclude.list", pattern)
		if !slices.ContainsFunc(c.coverage.Tables, func(t *server.Table) bool { return matches(t.ID.String()) }) {
			c.Warn("table.exclude.list", "%s matches no table, so it leaves none out; names are schema.table", pattern)
		}
	}
}

// checkForeignTables warns of views and foreign tables that the include list names.
func (c *checker) checkForeignTables() {
	if c.TableInclude == "" {
		return
	}
	rows, err := c.conn.Query(`SELECT nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		WHERE relkind IN ('f', 'm', 'v') AND c.oid >= 16384 ORDER BY 1, 2`)
	c.Succeeded(err)

	var named []*server.Table
	for _, row := range rows {
		if id := (sourcedb.TableID{Namespace: row[0], Name: row[len(row)-1]}); c.IsCaptured(id) {
			named = append(named, &server.Table{ID: id})
		}
	}
	if len(named) > 0 {
		c.Warn("table.include.list", "nothing is sent of %s: the WAL has no changes of views and foreign tables",
			publications.NameSome(named))
	}
}

// admit reports whether one more finding of a kind is to be shown.
func (t *tableChecker) admit(kind string) bool {
	t.counts[kind]++
	return t.counts[kind] <= maxFindingsOfKind
}

func (t *tableChecker) Warn(key, format string, args ...any) {
	if t.admit(format) {
		t.checker.Warn(key, format, args...)
	}
}

func (t *tableChecker) checkRights(table *server.Table, facts server.Facts) {
	if facts.HasChildren && !table.IsHypertable {
		t.Warn("table.include.list", "the rows of the tables that inherit from %s are sent under their own names, if those are captured", table.ID)
	}
	if table.IsPartitioned && t.Streams && !t.IsReplica {
		t.Warn("publish.via.partition.root", "no events are sent when a partition of %s is attached, detached, dropped or truncated", table.ID)
	}

	var problem string
	switch {
	case t.SelectFor(table.ID) != "":
	case !facts.CanUseSchema:
		problem = fmt.Sprintf("the user may not use the schema of table %s. Run GRANT USAGE ON SCHEMA %s TO %s",
			table.ID, server.QuoteName(table.ID.Namespace), t.user())
	case !facts.CanSelect:
		problem = fmt.Sprintf("the user may not read table %s. Run GRANT SELECT ON %s TO %s", table.ID, server.QuoteTable(table.ID), t.user())
	case facts.HasPolicies:
		problem = fmt.Sprintf("row-level security would hide rows of table %s from a snapshot. Run ALTER ROLE %s BYPASSRLS", table.ID, t.user())
	}

	switch isRead := t.ReadsRows && t.IsInFirstSnapshot(table.ID); {
	case problem == "":
	case !isRead:
		t.Warn("database.user", "snapshots would fail, since %s", problem)
	case t.admit("rights"):
		t.refuseUnlessRunning("database.user", "%s", problem)
	}
}

func (t *tableChecker) checkColumns(table *server.Table, d *server.Definition, facts server.Facts) {
	var publication *server.Publication
	if t.Streams {
		toBeMade := &server.Publication{HasGenerated: t.conn.Version >= 18}
		publication = cmp.Or(t.coverage.PublicationOf(table, t.coverage.PublicationNames()), t.coverage.Main, toBeMade)
	}

	d.ComputesGenerated = t.IsReplica && t.Generated != "omit"
	relation := d.Relation(table, publication)
	sh := shapes.Shape{Relation: relation, Definition: d}
	rules := t.RulesFor(table.ID, sh.Names(), relational.Lineage{Relatives: t.coverage.RelativesOf(table.OID)})
	c, err := t.factory.NewCapture(t.conn, sh, rules)
	if err != nil {
		t.columns[table.ID] = sh.Names() // or its patterns would seem to match nothing
		t.Refuse(cmp.Or(connectapi.AsError(err).Key, "table.include.list"), "%w", err)
		return
	}

	if t.IsReplica {
		t.checkTypes(c, d)
		return
	}

	for _, err := range t.factory.FindLosses(c, sh, d.UnsentColumns(table, publication)) {
		if t.admit("loss of " + connectapi.AsError(err).Key) {
			t.Findings = append(t.Findings, cdc.WarnOfFailure(err))
		}
	}

	t.checkNames(c.Events)
	weakKey := captures.DescribeWeakKey(sh, c)
	if weakKey != "" && t.Streams && t.admit("weak key") {
		t.checker.Warn("message.key.columns", "%s", weakKey)
	}
	t.checkTypes(c, d)
	if t.Streams && !table.IsUnlogged && weakKey == "" {
		t.checkIdentity(table, c, d, facts)
		t.checkMember(table, publication.Members[table.OID], d)
	}
}

// checkReplicas checks replica.rules, and names the tables that a table stream would pause.
func (t *tableChecker) checkReplicas(definitions map[uint32]*server.Definition) {
	var outlines []cdc.Outline
	for _, table := range t.coverage.Wanted() {
		outline := cdc.Outline{ID: table.ID}
		if d := definitions[table.OID]; d != nil {
			for _, column := range d.Columns {
				outline.Columns = append(outline.Columns, column.Name)
			}
			outline.Key = d.Names(d.ImmediateKey)
		}
		outlines = append(outlines, outline)

		publication := t.coverage.PublicationOf(table, t.coverage.PublicationNames())
		if problem := t.coverage.DescribeUnreplicable(table, publication); problem.Text != "" && !t.coverage.WillPublish(table) {
			t.Warn("replica.identity", "%s. Until then it is paused", problem.Text)
		}
	}
	t.Succeeded(t.CheckRules(outlines))

	if t.coverage.HasTimescaleDB {
		t.Warn("publication.name", "TimescaleDB refuses create_hypertable for a table that is in a publication, and the pipeline "+
			"publishes new tables within seconds. Call create_hypertable in the transaction that creates the table")
	}
}

func (t *tableChecker) checkNames(events *sourcedb.Table) {
	id, topic := events.ID, t.TopicOf(events.ID)
	switch other, isTaken := t.topics[strings.ToLower(topic)]; {
	case isTaken && t.TopicOf(other) == topic:
		t.Warn("topic.naming.strategy", "the tables %s and %s both have the topic %s: set topic.naming.strategy="+
			"io.debezium.schema.SchemaUnicodeTopicNamingStrategy", other, id, topic)
	case isTaken:
		t.Warn("table.include.list", "the names of the tables %s and %s differ only in case, so each pattern matches both", other, id)
	case strings.ContainsAny(id.Namespace+id.Name, `."`):
		t.Warn("table.include.list", "the name of table %s has a dot or a quote, so patterns and signals may mean another one too. "+
			"Its topic is %s", server.QuoteTable(id), topic)
	}
	t.topics[strings.ToLower(topic)] = id
}

func (t *tableChecker) checkTypes(c *captures.Capture, d *server.Definition) {
	id := c.Events.ID
	for _, column := range d.Columns {
		t.columns[id] = append(t.columns[id], column.Name)
	}

	for _, column := range c.Columns {
		if r := column.Risk; r != nil {
			t.risks.Add(r.Value, r.Loss, id.String()+"."+column.Name)
		}

		described := column.Describe()
		t.types = append(t.types, id.String()+"."+described.TypeName)
		isDecimal := strings.HasSuffix(described.Schema.Name(), "Decimal")
		if isDecimal && !t.IsReplica && t.SendsDecimalsAsBase64(t.shape) && t.counts["decimals"] == 0 {
			t.counts["decimals"]++
			t.Findings = append(t.Findings, relational.DecimalsWarning(id, column.Name))
		}
	}
}

func (t *tableChecker) checkIdentity(table *server.Table, c *captures.Capture, d *server.Definition, facts server.Facts) {
	const key = "replica.identity.autoset.values"
	makeFull := publications.FullIdentitySQL(table)
	if slices.ContainsFunc(t.IdentityRules, func(r config.IdentityRule) bool { return r.Tables(table.ID.String()) }) {
		return
	}

	// It is the replica identity of a partition that counts, even if its changes are sent under the name of the root.
	notFull := table.FirstLeaf(func(leaf *server.Table) bool { return leaf.Identity != pgoutput.IdentityFull })

	switch {
	case !table.HasIdentity(): // the task fails, or the user wants only its inserts
	case table.Identity == pgoutput.IdentityFull && notFull != nil:
		t.Warn(key, "table %s has REPLICA IDENTITY FULL, but its partition %s does not, so old rows have only their keys. Run %s",
			table.ID, notFull.ID, publications.FullIdentitySQL(notFull))
	case !c.Events.HasKey():
		t.Warn("message.key.columns", "table %s has no primary key, so its events have no key", table.ID)
	case table.Identity == pgoutput.IdentityFull:
	case c.LacksOldKey:
		t.Warn("message.key.columns", "deletes of table %s have no key, since the WAL lacks those columns, and an update of them "+
			"leaves the row under its old key. Run %s", table.ID, makeFull)
	case d.HasPrimaryKey && !slices.Equal(c.Key, d.Names(d.Key)):
		t.Warn(key, "the events of table %s have the key (%s), since the WAL lacks the primary key of a deleted row. For that one, run "+
			"ALTER TABLE %s REPLICA IDENTITY DEFAULT", table.ID, strings.Join(c.Key, ", "), server.QuoteTable(table.ID))
	case t.ToastMode == "placeholder" && facts.HasLargeValues:
		t.Warn("toast.mode", "table %s has TOAST values, and an update that keeps one has a placeholder for it. Penstock's sinks know "+
			"that. For other consumers set toast.mode=fetch, or run %s, which makes the server log each old row", table.ID, makeFull)
	}
}

func (t *tableChecker) checkMember(table *server.Table, member server.Member, d *server.Definition) {
	const key = "publication.name"
	if member.HasFilter {
		t.Warn(key, "the publication has only some rows of table %s, and so have snapshots", table.ID)
	}
	if len(member.Columns) == 0 {
		return
	}

	isLeftOut := func(column int) bool { return !slices.Contains(member.Columns, d.Columns[column].Number) }
	if table.Identity == pgoutput.IdentityFull || slices.ContainsFunc(d.IdentityKey, isLeftOut) {
		t.Warn(key, "the publication lists columns of table %s that do not cover its replica identity, so the server refuses each "+
			"UPDATE and DELETE. Run ALTER PUBLICATION %s DROP TABLE %s, and add it without a list",
			table.ID, server.QuoteName(t.Publication), server.QuoteTable(table.ID))
	} else {
		t.Warn(key, "the publication has only some columns of table %s, and so have snapshots", table.ID)
	}
}
