package validation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

const (
	// tableCheckTime limits how long single tables are checked. A server may have a hundred thousand.
	tableCheckTime = 5 * time.Second

	// maxFindings limits the findings that single tables can add.
	maxFindings = 50
)

// Validate checks a configuration against its server. It names each problem with its remedy.
func Validate(ctx context.Context, raw map[string]string) error {
	s, err := config.New(raw)
	if err != nil {
		return err
	}
	conn, err := server.Connect(ctx, &s.Connection)
	if err != nil {
		return errors.Join(err, s.WarnOfIdleKeys())
	}
	defer conn.Close()

	c := &checker{Settings: s, conn: conn, shape: connectapi.ShapeOf(ctx)}
	if s.ReloadTables != "" {
		return c.checkReload()
	}

	c.checkLogSettings()
	if c.binlogEngine() == "" { // otherwise the server refuses those requests to any user
		c.checkLogPrivileges(ctx)
	}
	isRefusal := func(finding error) bool { return !errors.As(finding, new(*connectapi.ConfigWarning)) }
	if s.IsReplica && slices.ContainsFunc(c.Findings, isRefusal) {
		c.Refuse(pollspec.Key, "%s", pollspec.Offer)
	}
	c.checkOperation()
	c.checkSignalTable()
	c.checkTables()
	c.Findings = append(c.Findings, c.risks.Warnings(s.Settings.Settings)...)
	if s.Streams {
		c.Findings = append(c.Findings, s.WarnOfMoreEvents(s.ReadsRows)...)
	}
	return errors.Join(append(c.Findings, s.WarnOfIdleKeys(), s.Err())...)
}

// CheckLogSettings returns an error if the server does not log rows.
func CheckLogSettings(s *config.Settings, conn *server.Conn) error {
	c := &checker{Settings: s, conn: conn}
	c.checkLogSettings()
	return errors.Join(c.Findings...)
}

// CheckLoggedDatabases returns an error if the server does not log the changes of a captured table.
func CheckLoggedDatabases(s *config.Settings, conn *server.Conn) error {
	ids, err := conn.UnloggedTables(s.IsCaptured)
	if len(ids) == 0 {
		return err
	}
	return connectapi.ConfigError("database.hostname", fmt.Errorf("the server does not log the changes of table %s: "+
		"remove binlog-do-db and binlog-ignore-db from its configuration, or leave the table out", ids[0]))
}

// OwnReplicaIDAdvice ends the errors about database.server.id.
const OwnReplicaIDAdvice = "choose an id of its own for each connector and replica, or leave the setting out"

// CheckReplicaID returns an error if another replica uses the connector's id. The server would disconnect that one.
func CheckReplicaID(s *config.Settings, conn *server.Conn) error {
	if s.ServerID == 0 {
		return nil
	}

	replicas, _ := conn.Replicas() // on MariaDB this needs a privilege that the user need not have
	if host, isUsed := replicas[uint32(s.ServerID)]; isUsed && host != s.ReplicaName() {
		return fmt.Errorf("another replica (%q) is connected with database.server.id=%d: %s",
			host, s.ServerID, OwnReplicaIDAdvice)
	}
	return nil
}

// checker collects what is wrong with a server for a configuration.
type checker struct {
	*config.Settings
	relational.Findings
	conn    *server.Conn
	shape   connectapi.RecordShape
	columns map[sourcedb.TableID][]string // of the tables that were checked
	types   []string                      // of those columns, as database.table.type
	risks   cdc.Risks                     // of those columns

	hasDecimals bool // checkDecimals has warned
}

func (c *checker) variable(name string) string {
	value, err := c.conn.Variable(name)
	c.Succeeded(err)
	return value
}

func (c *checker) checkLogSettings() {
	const key, persist = "database.hostname", "set it in the server's configuration too, and let open sessions reconnect"
	theServer := "the server at " + c.Connection.Address()

	if c.variable("log_bin") == "0" {
		c.Refuse(key, "%s has binary logging off (log_bin=OFF): set log-bin in its configuration and restart it", theServer)
	}
	if engine := c.binlogEngine(); engine != "" {
		c.Refuse(key, "%s keeps its binlog in a storage engine (binlog_storage_engine=%s), which has no file positions to read "+
			"from: remove binlog_storage_engine from its configuration and restart it", theServer, engine)
	}
	if format := c.variable("binlog_format"); format != "ROW" && format != "" {
		c.Refuse(key, "%s logs statements, not only rows (binlog_format=%s): run SET GLOBAL binlog_format=ROW, %s",
			theServer, format, persist)
	}
	if c.variable("binlog_row_image") == "MINIMAL" {
		c.Refuse(key, "%s logs partial rows (binlog_row_image=MINIMAL): run SET GLOBAL binlog_row_image=FULL, %s",
			theServer, persist)
	}
	if c.ServerID != 0 && c.variable("server_id") == strconv.FormatInt(c.ServerID, 10) {
		c.Refuse("database.server.id", "database.server.id=%d is the server's own id: %s", c.ServerID, OwnReplicaIDAdvice)
	}

	if c.variable("log_slave_updates") == "0" || c.variable("log_replica_updates") == "0" {
		if isReplica, _ := c.conn.IsReplica(); isReplica { // on MariaDB the user may lack the privilege
			c.Refuse(key, "%s is a replica that does not log what it replicates: set log_replica_updates "+
				"(log_slave_updates on MariaDB) in its configuration and restart it. "+
				"If it was promoted, run RESET REPLICA ALL there", theServer)
		}
	}
}

// binlogEngine returns the storage engine in which MariaDB 12.3 and later keep their binlog, or "" for the usual files.
func (c *checker) binlogEngine() string {
	if dialect := c.conn.Dialect; !dialect.IsMariaDB || dialect.Version < 12_03_00 {
		return ""
	}
	return c.variable("binlog_storage_engine")
}

// checkLogPrivileges tries what the connector will do, since privileges can come from roles and have several names.
func (c *checker) checkLogPrivileges(ctx context.Context) {
	end, err := c.conn.LogEnd()
	if server.IsDenied(err) {
		c.Refuse("database.user", "the user may not read the server's binlog position. Run: %s",
			c.conn.Grant("REPLICATION CLIENT", "*.*"))
	}

	_, err = c.conn.FingerprintAt(ctx, binlog.Position{File: end.File, Pos: binlog.FirstEvent})
	if server.IsDenied(err) {
		c.Refuse("database.user", "the user may not read the binlog. Run: %s", c.conn.Grant("REPLICATION SLAVE", "*.*"))
	} else if err != nil {
		c.Refuse("database.user", "reading the binlog over a second connection: %w", err)
	}
}

// globalLockGrant matches a line of SHOW GRANTS that allows a lock on all tables.
var globalLockGrant = regexp.MustCompile(`^GRANT .*(ALL PRIVILEGES|RELOAD|FLUSH_TABLES|LOCK TABLES).* ON \*\.\* TO `)

// checkLockPrivileges only warns: taking the lock to try it would stop writers, and the snapshot may be over.
func (c *checker) checkLockPrivileges(captured []schema.TableID) {
	takesLock := c.TakesGlobalLock() && (c.LockingMode == "extended" || !c.conn.Dialect.IsMariaDB)
	if !c.ReadsRows || !takesLock {
		return
	}

	grants, err := c.conn.Rows(1, "SHOW GRANTS")
	allowsLock := func(row []string) bool { return globalLockGrant.MatchString(row[0]) }
	if !c.Succeeded(err) || slices.ContainsFunc(grants, allowsLock) {
		return
	}

	var databases []string
	for _, id := range captured {
		databases = append(databases, id.Database)
	}
	isDenied := func(database string) bool { return !c.conn.MayLockTablesIn(database) }
	switch {
	case !slices.ContainsFunc(slices.Compact(databases), isDenied):
	case c.IsReplica:
		c.Refuse("database.user", "tables can't be loaded, because the user may not lock them. Remove snapshot.locking.mode, or run: %s",
			c.conn.Grant("RELOAD, LOCK TABLES", "*.*"))
	default:
		c.Warn("database.user", "a snapshot will fail, because the user may not lock tables. "+
			"Set snapshot.locking.mode=none, or run: %s", c.conn.Grant("RELOAD, LOCK TABLES", "*.*"))
	}
}

// checkOperation warns of what works today, but may hurt later.
func (c *checker) checkOperation() {
	const key = "database.hostname"

	c.checkRetention()
	if usesGTIDs, err := c.conn.UsesGTIDs(); c.Succeeded(err) && !usesGTIDs {
		c.Warn(key, "the server has no GTIDs, so a failover needs a new snapshot: "+
			"set gtid_mode=ON and enforce_gtid_consistency=ON in its configuration and restart it")
	}
	if c.variable("binlog_row_image") == "NOBLOB" {
		c.Warn(key, "BLOB and TEXT columns that an update does not change are sent as %s. "+
			"Run: SET GLOBAL binlog_row_image=FULL", c.Placeholder)
	}
	if err := CheckReplicaID(c.Settings, c.conn); err != nil {
		c.Warn("database.server.id", "%v", err)
	}
	c.checkGTIDSources()

	for _, name := range []string{"binlog_rows_query_log_events", "binlog_annotate_row_events"} {
		if c.SendsQueries && c.variable(name) == "0" {
			c.Warn("include.query", "the server does not log statements beside rows. Run: SET GLOBAL %s=ON", name)
		}
	}
}

func (c *checker) checkRetention() {
	const key = "database.hostname"

	switch r, err := c.conn.Retention(); {
	case !c.Succeeded(err):
	case r.IsHidden:
		c.Warn("database.user", "Amazon RDS purges the binlog at any time unless 'binlog retention hours' is set, and the "+
			"user may not read that setting. Run: %s", c.conn.Grant("SELECT", "mysql.rds_configuration"))
	case r.IsRDS && r.Duration == 0:
		c.Warn(key, "Amazon RDS purges the binlog at any time, since 'binlog retention hours' is not set. So even a short "+
			"outage may need a new snapshot. Run: %s", r.KeepForAWeek())
	case r.Duration > 0 && r.Duration < 24*time.Hour:
		c.Warn(key, "the server keeps its binlog for only %.0f seconds, so a longer outage needs a new snapshot. Run: %s",
			r.Duration.Seconds(), r.KeepForAWeek())
	}
}

// checkGTIDSources warns of a filter that leaves out the server's changes, as one that was copied from another server does.
func (c *checker) checkGTIDSources() {
	key := "gtid.source.includes"
	if c.GTIDSourceInclude == "" {
		key = "gtid.source.excludes"
	}
	if c.GTIDSourceInclude == "" && c.GTIDSourceExclude == "" || !c.FiltersRowsByGTID {
		return
	}

	own, logged := c.gtidSourcesOfServer()
	if c.GTIDSources(own) {
		return
	}
	isReplica, _ := c.conn.IsReplica() // on MariaDB the user may lack the privilege
	if !isReplica || !slices.ContainsFunc(logged, c.GTIDSources) {
		c.Warn(key, "%s leaves out all changes that are made on this server, whose GTIDs have the source %s. "+
			"Unless that is meant, change or remove the setting", key, own)
	}
}

// gtidSourcesOfServer returns the source of the server's own transactions, and the sources of those in its log.
func (c *checker) gtidSourcesOfServer() (own string, logged []string) {
	own, gtids := c.variable("server_uuid"), c.variable("gtid_executed")
	if c.conn.Dialect.IsMariaDB {
		own, gtids = c.variable("gtid_domain_id")+"-"+c.variable("server_id"), c.variable("gtid_binlog_state")
	}

	for gtid := range strings.SplitSeq(gtids, ",") {
		source, _, _ := strings.Cut(strings.TrimSpace(gtid), ":")
		if c.conn.Dialect.IsMariaDB { // domain-server-sequence
			source = source[:max(strings.LastIndexByte(source, '-'), 0)]
		}
		logged = append(logged, source)
	}
	return own, logged
}

func (c *checker) checkSignalTable() {
	if c.SignalTable == "" {
		return
	}

	const key = "signal.data.collection"
	database, name, _ := strings.Cut(c.SignalTable, ".")
	if database == "" || name == "" {
		c.Warn(key, "%s=%s names no table, so no signals are read from it; the form is database.table", key, c.SignalTable)
		return
	}

	id := schema.TableID{Database: database, Name: name}
	definition, err := c.conn.DefinitionOf(id)
	switch table := server.QuoteTable(id); {
	case server.IsDenied(err):
		c.Warn(key, "the user may not read table %s. Run: %s", id, c.conn.Grant("SELECT, INSERT, DELETE", table))
	case server.IsMissing(err):
		c.Warn(key, "there is no table %s. Run: CREATE TABLE %s "+
			"(id VARCHAR(42) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048))", id, table)
	case err != nil:
		c.Warn(key, "%v; the form is database.table", err)
	case len(definition.Table.Columns) < 3:
		c.Warn(key, "table %s has %d columns, but needs three: id, type and data", id, len(definition.Table.Columns))
	}
}

func (c *checker) checkTables() {
	ids, err := c.conn.Tables(c.IsCaptured)
	if !c.Succeeded(err) {
		return
	}
	c.checkIncludeLists(ids)
	c.checkTableExcludeList(ids)
	c.checkDatabaseExcludeList(ids)
	if c.IsReplica {
		c.checkReplicas(ids)
	} else {
		c.checkTopics(ids)
	}
	c.checkLockPrivileges(ids)

	logsCascades, err := c.conn.LogsCascades()
	c.Succeeded(err)
	if err := CheckLoggedDatabases(c.Settings, c.conn); connectapi.KindOf(err) == connectapi.Config {
		c.Findings = append(c.Findings, err) // checkLogPrivileges has explained other errors
	}

	c.columns = map[sourcedb.TableID][]string{}
	deadline := time.Now().Add(tableCheckTime)
	for _, id := range c.conn.EachTable(ids, server.DefinitionQuery, selectAllQuery) {
		if len(c.Findings) >= maxFindings || time.Now().After(deadline) {
			if !c.IsReplica { // a pipeline shows what is wrong with each table
				c.Warn("table.include.list", "table %s and those after it were not checked", id)
			}
			return
		}

		if definition := c.checkTable(id); !logsCascades && !c.IsReplica {
			c.checkCascades(definition)
		}
	}
	c.Findings = append(c.Findings, c.IdlePatterns(c.columns)...)
	c.Findings = append(c.Findings, c.IdleTypePatterns(c.types)...)
}

// checkReload returns an error if a reload can't read its tables.
func (c *checker) checkReload() error {
	ids, err := c.conn.Tables(c.IsCaptured)
	if err != nil {
		return err
	}
	captured := make([]sourcedb.TableID, len(ids))
	for i, id := range ids {
		captured[i] = schema.ToCDC(id)
	}

	return c.CheckReload(captured, func(id sourcedb.TableID) (bool, error) {
		d, err := c.conn.DefinitionOf(schema.FromCDC(id))
		return err == nil && len(d.Table.Key)+len(c.ConfiguredKey(id, d.Table.ColumnNames())) > 0, err
	})
}

// checkReplicas checks replica.database and replica.rules.
func (c *checker) checkReplicas(captured []schema.TableID) {
	if databases, err := c.conn.Databases(); c.Succeeded(err) && c.Database != "" && databases[c.Database] == "" {
		c.Refuse("replica.database", "the server has no database %s. If the user can't see it, run: %s",
			c.Database, c.conn.Grant("SELECT", server.QuoteName(c.Database)+".*"))
		return
	}

	outlines := make([]cdc.Outline, len(captured))
	deadline := time.Now().Add(tableCheckTime)
	needsColumns := func() bool { return c.ReplicaRules != "" && time.Now().Before(deadline) }
	queriesOf := func(id schema.TableID) []string {
		if !needsColumns() {
			return nil
		}
		return []string{server.DefinitionQuery(id)}
	}

	for i, id := range server.Prefetching(c.conn, captured, queriesOf) {
		outlines[i].ID = schema.ToCDC(id)
		if !needsColumns() {
			continue
		}
		if definition, err := c.conn.DefinitionOf(id); err == nil { // checkTable explains an error
			outlines[i].Columns, outlines[i].Key = definition.Table.ColumnNames(), definition.Table.Key
		}
	}
	c.Succeeded(c.CheckRules(outlines))
}

// checkTopics warns if two tables have the same topic, where the keys of one would overwrite those of the other.
func (c *checker) checkTopics(captured []schema.TableID) {
	byTopic := map[string]schema.TableID{}
	for _, id := range captured {
		topic := c.TopicOf(schema.ToCDC(id))
		if other, isTaken := byTopic[topic]; isTaken {
			c.Warn("topic.naming.strategy", "the tables %s and %s both have the topic %s: "+
				"set topic.naming.strategy=io.debezium.schema.DefaultUnicodeTopicNamingStrategy", other, id, topic)
			return
		}
		byTopic[topic] = id
	}
}

// checkIncludeLists looks for patterns that match nothing, which is most often a mistake.
func (c *checker) checkIncludeLists(captured []schema.TableID) {
	const key = "table.include.list"
	grant := c.conn.Grant("SELECT", "*.*")
	within := ""
	for _, list := range []string{"database.include.list", "database.exclude.list"} {
		if c.Raw[list] != "" {
			within = " in the databases that " + list + " allows"
		}
	}

	switch {
	case len(captured) == 0 && c.TableInclude != "":
		c.Refuse(key, "no table of the server matches %s=%s%s; names are database.table. "+
			"If the user can't see them, run: %s", key, c.TableInclude, within, grant)
		return
	case len(captured) == 0:
		c.Warn("database.include.list", "no table is captured yet. If the user can't see them, run: %s", grant)
	}

	for _, pattern := range cdc.SplitPatterns(c.TableInclude) {
		matches := c.NewMatcher(key, pattern)
		if !slices.ContainsFunc(captured, func(id schema.TableID) bool { return matches(id.String()) }) {
			c.Warn(key, "%s matches no table that the user can see%s", pattern, within)
		}
	}
	if len(captured) > 0 && c.TableInclude == "" {
		c.checkDatabaseList(captured)
	}
}

// checkDatabaseList warns of a database without tables. The user may only be unable to see them, and then a snapshot
// leaves them out.
func (c *checker) checkDatabaseList(captured []schema.TableID) {
	const key = "database.include.list"

	for _, pattern := range cdc.SplitPatterns(c.DatabaseInclude) {
		matches := c.NewMatcher(key, pattern)
		if !slices.ContainsFunc(captured, func(id schema.TableID) bool { return matches(id.Database) }) {
			c.Warn(key, "%s matches no database with a captured table. If it has tables, grant the user SELECT on it", pattern)
		}
	}
}

// checkDecimals warns, for the first column of decimals, if no reader of the topic could tell them from text.
func (c *checker) checkDecimals(id schema.TableID, column string) {
	if !c.hasDecimals && !c.IsReplica && c.SendsDecimalsAsBase64(c.shape) {
		c.hasDecimals = true
		c.Findings = append(c.Findings, relational.DecimalsWarning(schema.ToCDC(id), column))
	}
}

func selectAllQuery(id schema.TableID) string {
	return "SELECT * FROM " + server.QuoteTable(id) + " LIMIT 0"
}

// mayReadAllColumns reports whether a query that can be prefetched proves the user's privilege for each column.
func (c *checker) mayReadAllColumns(id schema.TableID, d server.Definition) bool {
	hasHiddenColumns := strings.Contains(d.SQL, "INVISIBLE") || strings.Contains(d.SQL, "SYSTEM VERSIONING")
	return !hasHiddenColumns && c.conn.Exec(selectAllQuery(id)) == nil
}

// checkTable checks a captured table, and returns its definition unless it is refused.
func (c *checker) checkTable(id schema.TableID) (none server.Definition) {
	const key = "table.include.list"

	definition, err := c.conn.DefinitionOf(id)
	var table *captures.Capture
	if err == nil {
		c.columns[schema.ToCDC(id)] = definition.Table.ColumnNames()
		rules := c.RulesFor(schema.ToCDC(id), definition.Table.ColumnNames(), relational.Lineage{})
		table, err = captures.NewCapture(c.Settings, definition.Table, rules, c.ValueOptions(c.conn.Dialect), connectapi.StringSchema)
	}
	if err == nil && c.ReadsRows && !c.mayReadAllColumns(id, definition) {
		err = c.conn.Exec("SELECT " + table.Values.SelectList() + " FROM " + server.QuoteTable(id) + " LIMIT 0")
	}

	switch {
	case server.IsDenied(err):
		c.Refuse("database.user", "the user may not read table %s. Run: %s",
			id, c.conn.Grant("SELECT", server.QuoteTable(id)))
		return none
	case server.IsMissing(err):
		return none
	case err != nil:
		c.Refuse(cmp.Or(connectapi.AsError(err).Key, key), "%w", err)
		return none
	}

	table.Values.AddRisks(&c.risks)
	for _, column := range definition.Table.Columns {
		c.types = append(c.types, schema.ToCDC(id).String()+"."+column.TypeName())
		if strings.HasPrefix(column.TypeName(), "DECIMAL") {
			c.checkDecimals(id, column.Name)
		}
	}
	if !table.Events.HasKey() && !c.IsReplica {
		c.Warn("message.key.columns", "table %s has no primary key, so its events have no key", id)
	}
	if c.ReadsRows && c.LockingMode != "extended" && !definition.Table.IsTransactional() {
		c.Warn("snapshot.locking.mode", "table %s has the engine %s, so changes during a snapshot may be sent twice, "+
			"unless snapshot.locking.mode is extended", id, definition.Table.Engine)
	}
	return definition
}

// checkCascades warns of a table into which a cascade would stop the task.
func (c *checker) checkCascades(definition server.Definition) {
	table := definition.Table
	if table == nil || len(table.Key) > 0 || c.IgnoresCascadesInto(table.ID) {
		return
	}

	keys, _ := c.conn.Dialect.ParseForeignKeys(table.ID, definition.SQL) // the task reports an error
	if slices.ContainsFunc(keys, schema.ForeignKey.ChangesRows) {
		c.Warn(config.CascadesExcludeKey, "the task will stop when a foreign key changes rows of table %s. %s",
			table.ID, config.KeylessChildAdvice(table.ID))
	}
}
