package validation

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/slots"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/settingname"
)

// Validate checks a configuration against its server. It names each problem with its remedy, and changes nothing.
func Validate(ctx context.Context, raw map[string]string) error {
	s, err := config.New(raw)
	if err != nil {
		return err
	}
	conn, err := s.Target.Connect(ctx)
	if err != nil {
		return errors.Join(blameKey(err), s.WarnOfIdleKeys())
	}
	defer conn.Close()

	c := &checker{Settings: s, conn: conn, shape: connectapi.ShapeOf(ctx)}
	if s.ReloadTables != "" {
		return c.checkReload()
	}

	c.checkServer()
	c.checkConnection()

	var slot *server.Slot
	if s.Streams {
		slot, err = conn.Slot(s.Slot)
	}
	c.isRunning = slot != nil && slot.HolderApplication == s.Target.Application
	if c.Succeeded(err) && s.Streams {
		c.checkReplication(ctx, slot)
		c.checkSlot(slot)
		c.checkFormerSlots()
		c.checkRoomForSlots(slot)
		c.checkLimits()
		c.checkStandbys()
	}

	if c.coverage, err = publications.Survey(s, conn, nil); c.Succeeded(err) && c.Succeeded(c.coverage.CheckTableCount()) {
		if s.Streams {
			c.checkPublication(slot)
			c.Findings = append(c.Findings, s.WarnOfMoreEvents(s.ReadsRows)...)
		}
		c.checkSignalTable()
		c.checkTables()
	}
	return errors.Join(append(c.Findings, s.WarnOfIdleKeys(), s.Err())...)
}

// blameKey shows a failed login at the key that is most likely wrong.
func blameKey(err error) error {
	if failure, isOnTheWay := errors.AsType[*dial.Error](err); isOnTheWay {
		return failure.Blame(err)
	}

	switch server.Code(err) {
	case "28P01":
		return connectapi.ConfigError("database.password", err)
	case "28000", server.CodeNoPrivilege:
		return connectapi.ConfigError("database.user", err)
	case "3D000":
		return connectapi.ConfigError("database.dbname", err)
	}

	if server.IsTransient(err) {
		return connectapi.ConfigError("database.hostname", connectapi.NotConnectedError(err))
	}
	if connectapi.KindOf(err) == connectapi.Config {
		return err
	}
	return connectapi.ConfigError("database.sslmode", err)
}

// CheckServer returns an error if the server can't do what the configuration asks for.
func CheckServer(s *config.Settings, conn *server.Conn) error {
	c := &checker{Settings: s, conn: conn}
	c.checkServer()
	return errors.Join(c.Findings...)
}

// checker collects what is wrong with a server for a configuration.
type checker struct {
	*config.Settings
	relational.Findings
	conn      *server.Conn
	shape     connectapi.RecordShape
	coverage  *publications.Coverage
	isRunning bool // this connector reads its slot

	serverSettings map[string]string // nil until one is needed
}

// refuseUnlessRunning is for problems with single tables. Whoever creates a table must not keep others from changing a
// connector that runs.
func (c *checker) refuseUnlessRunning(key, format string, args ...any) {
	if c.isRunning {
		c.Warn(key, format, args...)
	} else {
		c.Refuse(key, format, args...)
	}
}

func (c *checker) value(query string) string {
	value, err := c.conn.Value(query)
	c.Succeeded(err)
	return value
}

func (c *checker) setting(name string) string {
	if c.serverSettings == nil {
		var err error
		c.serverSettings, err = c.conn.Settings()
		c.Succeeded(err)
	}
	return c.serverSettings[name]
}

func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

func (c *checker) user() string {
	return server.QuoteName(c.Target.User)
}

func (c *checker) checkServer() {
	if !c.Streams {
		return
	}
	theServer := fmt.Sprintf("the server at %s", c.conn.Address())
	isVersion := fmt.Sprintf("%s is PostgreSQL %d", theServer, c.conn.Version)

	if level := c.value("SELECT current_setting('wal_level')"); level != "logical" && level != "" {
		c.Refuse("database.hostname", "%s has wal_level=%s, so its WAL has no rows. Run ALTER SYSTEM SET wal_level = logical, and "+
			"restart it (Amazon RDS: rds.logical_replication=1; Cloud SQL: cloudsql.logical_decoding=on)", theServer, level)
		c.offerPolling()
	}
	if c.conn.IsStandby && c.conn.Version < 16 {
		c.Refuse("database.hostname", "%s and a standby, but slots on standbys need 16. Connect to the primary", isVersion)
		c.offerPolling()
	}
	if c.OriginFilter != "" && c.conn.Version < 16 {
		c.Refuse("slot.stream.params", "%s, but origin=none needs 16", isVersion)
	}

	switch {
	case !c.IsFailoverSlot:
	case c.conn.Version < 17:
		c.Refuse("slot.failover", "%s, but slot.failover needs 17. Set it to false", isVersion)
	case c.conn.IsStandby:
		c.Refuse("slot.failover", "%s is a standby, but only a primary can have a failover slot. Set slot.failover=false", theServer)
	}
}

func (c *checker) checkConnection() {
	if isPooled, err := c.conn.IsPooled(); c.Succeeded(err) && isPooled {
		c.Warn("database.hostname", "%s is a pooler or a proxy. The connector needs sessions of its own, and the replication "+
			"protocol. Unless the pooler passes both on, connect to the server itself", c.conn.Address())
	}
	if c.Target.SSLMode == "prefer" && !c.conn.IsEncrypted() && c.IsSet("database.sslkey") {
		c.Warn("database.sslmode", "the connection is not encrypted, so the client's certificate is not used. Set ssl=on on the "+
			"server, and %sverify-full", settingname.Assignment("database.sslmode"))
	}
	if c.conn.Version < 14 && c.Streams {
		c.Warn("database.hostname", "PostgreSQL %d does not send logical messages; that needs 14", c.conn.Version)
	}
	if minutes := number(c.setting("old_snapshot_threshold")); minutes > 0 && c.ReadsRows {
		c.Warn("snapshot.mode", "with old_snapshot_threshold=%dmin a longer snapshot is interrupted again and again. "+
			"Run ALTER SYSTEM SET old_snapshot_threshold = -1 and restart the server, or set snapshot.concurrent=true", minutes)
	}
}

func (c *checker) checkReplication(ctx context.Context, slot *server.Slot) {
	r, err := c.conn.Replication(ctx)
	switch isRunning := slot != nil && slot.HolderPID != 0; {
	case err == nil:
		r.Close()
	case server.Code(err) == server.CodeTooManyConnections && isRunning:
		c.Warn("database.user", "there is no replication connection to spare: %v", err)
	default:
		c.Refuse("database.user", "%w", err)
		c.offerPolling()
	}
}

// offerPolling follows the refusal of a server whose WAL can't be read.
func (c *checker) offerPolling() {
	if c.IsReplica {
		c.Refuse(pollspec.Key, "%s", pollspec.Offer)
	}
}

func (c *checker) checkSlot(slot *server.Slot) {
	const key, longTransaction = "slot.name", 5 * time.Minute

	if slot == nil {
		if oldest, seconds, err := c.conn.OldestTransactions(); c.Succeeded(err) && seconds > int64(longTransaction.Seconds()) {
			c.Warn(key, "slot %s can't be created before these transactions end: %s. To end one, run SELECT "+
				"pg_terminate_backend(PROCESS), or ROLLBACK PREPARED", c.Slot, oldest)
		}
		return
	}
	if !c.Succeeded(slots.CheckKind(c.Settings, slot)) {
		return
	}

	// The connector itself may be running, or it may be about to take over from another one.
	if err := slots.CheckHolder(c.Settings, slot); errors.Is(err, server.ErrNotYet) && slot.HolderApplication != c.Target.Application {
		c.Warn(key, "slot %s is in use by process %d (%s), and the task waits until that ends. Each connector needs a slot of its own",
			c.Slot, slot.HolderPID, slot.HolderApplication)
	} else if err != nil && !errors.Is(err, server.ErrNotYet) {
		c.Findings = append(c.Findings, err)
	}

	if slot.IsLost {
		c.Warn(key, "%s. A connector that has an offset can't go on; %s", slots.DescribeLoss(c.Slot, slot), c.NewSnapshotAdvice())
	} else if slot.RetainedBytes() > slots.WarnBytes(c.Settings, slot) {
		c.Warn(key, "slot %s keeps %s of log on the server's disk", c.Slot, slots.FormatBytes(slot.RetainedBytes()))
	}
	if slot.SpilledBytes > slots.DefaultWarnBytes {
		c.Warn(key, "the server had to write %s to disk to decode large transactions for slot %s. To make that rarer, run ALTER ROLE "+
			"%s SET logical_decoding_work_mem = '256MB'; it is %s kB", slots.FormatBytes(slot.SpilledBytes), c.Slot, c.user(),
			c.setting("logical_decoding_work_mem"))
	}
}

func (c *checker) checkFormerSlots() {
	if warning, err := slots.DescribeFormerSlots(c.Settings, c.conn); c.Succeeded(err) && warning != "" {
		c.Warn("slot.name", "%s", warning)
	}
}

func (c *checker) checkRoomForSlots(slot *server.Slot) {
	const key = "slot.name"
	used, allowed := number(c.value("SELECT count(*) FROM pg_replication_slots")), number(c.setting("max_replication_slots"))
	advice := fmt.Sprintf("The server has %d of %d. Drop one that is not needed, or run ALTER SYSTEM SET max_replication_slots = %d "+
		"and restart it", used, allowed, used+4)

	switch {
	case slot == nil && used >= allowed:
		c.Refuse(key, "there is no room for slot %s. %s", c.Slot, advice)
	case used >= allowed || slot == nil && used+1 == allowed:
		c.Warn(key, "a snapshot that is interrupted, or that is taken later, needs a second slot for a moment. %s", advice)
	}
}

func (c *checker) checkLimits() {
	const key = "slot.name"

	switch megabytes := number(c.setting("max_slot_wal_keep_size")); {
	case megabytes < 0:
		c.Warn(key, "while the connector is stopped or has failed, the server keeps all its WAL for slot %s, until its disk is full. "+
			"To set a limit, run ALTER SYSTEM SET max_slot_wal_keep_size = '50GB'; SELECT pg_reload_conf()", c.Slot)
	case megabytes < 1024:
		c.Warn(key, "with max_slot_wal_keep_size=%dMB, slot %s is lost as soon as the connector falls behind by that much. "+
			"Run ALTER SYSTEM SET max_slot_wal_keep_size = '50GB'; SELECT pg_reload_conf()", megabytes, c.Slot)
	}

	if seconds := number(c.setting("idle_replication_slot_timeout")); seconds > 0 {
		c.Warn(key, "with idle_replication_slot_timeout=%ds, slot %s is lost if the connector is stopped for longer, or if its "+
			"snapshot takes longer. Run ALTER SYSTEM SET idle_replication_slot_timeout = 0, or set snapshot.concurrent=true", seconds, c.Slot)
	}
	if isNeon := c.value("SELECT current_setting('neon.tenant_id', true)") != ""; isNeon {
		c.Warn(key, "Neon drops slot %s when it has been idle for about 40 hours while other slots are active. If there are "+
			"others, do not stop the connector for that long, and set snapshot.concurrent=true if its snapshot may take as long", c.Slot)
	}
	if millis := number(c.setting("wal_sender_timeout")); millis > 0 && millis < 3000 {
		c.Warn("status.update.interval.ms", "with wal_sender_timeout=%dms, a short delay ends the stream. "+
			"Run ALTER ROLE %s SET wal_sender_timeout = '60s'", millis, c.user())
	}
}

func (c *checker) checkStandbys() {
	// A session that reads a slot counts as a standby, and commits would wait for what the worker has made durable.
	names := strings.ToLower(c.setting("synchronous_standby_names"))
	if strings.Contains(names, "*") || strings.Contains(names, strings.ToLower(c.Target.Application)) {
		c.Warn("database.hostname", "with synchronous_standby_names=%s the server may take the connector for a synchronous standby, "+
			"and then each commit waits for it. Name the standbys: ALTER SYSTEM SET synchronous_standby_names = 'NAME'", names)
	}

	if c.conn.IsStandby && c.setting("hot_standby_feedback") == "off" {
		c.Warn("database.hostname", "the standby has hot_standby_feedback=off, so a VACUUM on the primary can invalidate slot %s. "+
			"Run ALTER SYSTEM SET hot_standby_feedback = on there, and give it a primary_slot_name", c.Slot)
	}
	if c.IsFailoverSlot && c.conn.Version >= 17 && c.setting("synchronized_standby_slots") == "" {
		c.Warn("slot.failover", "the connector may be sent changes that the standby does not have yet, and can't go on after a "+
			"failover then. Run ALTER SYSTEM SET synchronized_standby_slots = 'SLOT OF THE STANDBY'; SELECT pg_reload_conf()")
	}
}

func (c *checker) checkPublication(slot *server.Slot) {
	const key = "publication.name"
	cov, p := c.coverage, c.coverage.Main
	if !c.Succeeded(cov.CheckCreation()) {
		return
	}
	c.checkPublishingRights()
	losses := cov.Losses()
	for _, err := range losses {
		c.Findings = append(c.Findings, cdc.WarnOfFailure(err))
	}

	if p == nil {
		if slot != nil {
			c.Warn(key, "slot %s exists, but publication %s does not. A slot can't send the changes from before its publication, so "+
				"if the connector has an offset, name the publication that the slot was read with", c.Slot, c.Publication)
		}
		if c.PublicationMode == "no_tables" {
			return
		}
	}
	if !c.IsReplica && len(losses) == 0 && (c.PublicationMode != "all_tables" || p != nil) {
		if text := cov.DescribeUnpublished().Text; text != "" {
			c.Warn("table.include.list", "%s", text)
		}
	}
	if p == nil {
		return
	}

	if text := cov.DescribeRefusedUpdates().Text; text != "" {
		c.Warn(key, "%s", text)
	}
	if text := cov.DescribeMissingOperations().Text; text != "" && len(losses) == 0 {
		c.Warn(key, "%s", text)
	}
	if p.IsViaRoot != c.IsViaRoot && c.IsSet("publish.via.partition.root") {
		c.Warn("publish.via.partition.root", "the setting has no effect, since publication %s exists. Run ALTER PUBLICATION %s SET "+
			"(publish_via_partition_root = %t)", p.Name, server.QuoteName(p.Name), c.IsViaRoot)
	}
}

// checkPublishingRights finds the changes that the connector would have to make, but may not.
func (c *checker) checkPublishingRights() {
	const key = "database.user"
	cov, p := c.coverage, c.coverage.Main

	var forMain, forInserts []*server.Table
	if cov.MayAddTables() {
		forMain, forInserts = cov.Missing()
	}
	statement := cov.CreationFor(forMain)
	if p != nil {
		statement = publications.AdditionOf(p.Name, forMain)
	}
	if p != nil && len(forMain) == 0 {
		statement = "CREATE PUBLICATION " + server.QuoteName(c.InsertPublication()) + " FOR TABLE " + server.ListTables(forInserts) +
			" WITH (publish = 'insert, truncate')"
		if cov.Inserts != nil {
			statement = publications.AdditionOf(cov.Inserts.Name, forInserts)
		}
	}

	createsOne := p == nil || len(forInserts) > 0 && cov.Inserts == nil
	foreign := firstForeign(append(forMain, forInserts...))
	switch {
	case p != nil && len(forMain)+len(forInserts) == 0:
	case c.conn.IsStandby:
		c.Refuse("publication.name", "a standby can't change publications. Run this on the primary: %.2000s", statement)
		c.offerPolling()
	case p == nil && c.PublicationMode == "all_tables" && !c.isSuperuser():
		c.Refuse(key, "only a superuser may create a publication for all tables. Set publication.autocreate.mode=filtered, or let one run %s", statement)
	case createsOne && c.value("SELECT has_database_privilege(current_database(), 'CREATE')") == "f":
		c.Refuse(key, "the user may not create a publication. Run GRANT CREATE ON DATABASE %s TO %s, or let the owner of the tables run %.2000s",
			server.QuoteName(c.Target.Database), c.user(), statement)
	case p != nil && len(forMain) > 0 && !p.IsOwned:
		c.Refuse(key, "publication %s lacks captured tables, and only its owner may add them. Run ALTER PUBLICATION %s OWNER TO %s, "+
			"or let the owner run %.2000s", p.Name, server.QuoteName(p.Name), c.user(), statement)
	case foreign != nil:
		c.refuseUnlessRunning(key, "only the owner of a table may publish it, and the user does not own %s. Leave it out, "+
			"or run GRANT %s TO %s, or let the owner run %.2000s",
			foreign.ID, c.value(fmt.Sprintf("SELECT relowner::regrole FROM pg_class WHERE oid = %d", foreign.OID)), c.user(), statement)
	}

	statements, tables := cov.IdentityChanges()
	for i, table := range tables {
		if !table.IsOwned || c.conn.IsStandby {
			c.Refuse("replica.identity.autoset.values", "the user may not alter table %s here. Let its owner run %s", table.ID, statements[i])
			break
		}
	}
}

// isSuperuser reports whether the user is one, or has one of the roles that stand for that on hosted servers.
func (c *checker) isSuperuser() bool {
	return c.value(`SELECT bool_or(pg_has_role(oid, 'MEMBER')) FROM pg_roles
		WHERE rolname = current_user AND rolsuper OR rolname ~ 'superuser$' OR rolname = 'azure_pg_admin'
			OR rolname = current_setting('supautils.privileged_role', true)`) == "t"
}

func firstForeign(tables []*server.Table) *server.Table {
	for _, table := range tables {
		if !table.IsOwned {
			return table
		}
	}
	return nil
}
