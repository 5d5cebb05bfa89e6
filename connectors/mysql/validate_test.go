package mysql_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/mysql"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// findingCase is a server or a configuration with exactly one flaw.
type findingCase struct {
	only     mysqltest.Flavor
	sql      string // statements that cause the flaw, separated by semicolons
	settings string // key=value, separated by spaces
	want     string // a regular expression for the finding; empty: there is none
}

var findingCases = map[string]findingCase{
	"no flaw":       {},
	"format":        {sql: "SET GLOBAL binlog_format=MIXED", want: "error database.hostname.*MIXED.*SET"},
	"partial rows":  {sql: "SET GLOBAL binlog_row_image=MINIMAL", want: "error database.hostname.*MINIMAL.*SET"},
	"no blobs":      {sql: "SET GLOBAL binlog_row_image=NOBLOB", want: "warning database.hostname.*BLOB.*SET"},
	"retention":     {sql: "SET GLOBAL binlog_expire_logs_seconds=3600", want: "warning .*3600 seconds.*SET"},
	"server's id":   {settings: "database.server.id=1", want: "error database.server.id"},
	"foreign GTIDs": {settings: "gtid.source.includes=abc", want: "warning gtid.source.includes.*leaves out all changes"},
	"no GTIDs":      {settings: "gtid.source.excludes=.*", want: "warning gtid.source.excludes.*leaves out all changes"},
	"own GTIDs":     {settings: "gtid.source.includes=.*-.*"},
	"retry timeout": {settings: "errors.retry.timeout=5000", want: "warning errors.retry.timeout.*errors.max.retries"},
	"channel":       {settings: "signal.enabled.channels=jmx", want: "warning signal.enabled.channels"},
	"idle query":    {settings: "heartbeat.action.query=DO(1)", want: "warning heartbeat.action.query.*heartbeat.interval.ms"},
	"idle topic":    {settings: "notification.sink.topic.name=n", want: "warning notification.sink.topic.name.*channels"},
	"idle type":     {settings: "boolean.type=TinyIntOneToBooleanConverter", want: "warning boolean.type.*list converters"},
	"idle selector": {
		settings: "converters=b b.type=io.debezium.connector.mysql.converters.TinyIntOneToBooleanConverter b.selector=shop.t.x",
		want:     "warning b.selector.*matches no captured column",
	},
	"base64": {
		sql:      "ALTER TABLE shop.t ADD price DECIMAL(5,2), ADD tax DECIMAL(5,2)",
		settings: "value.converter=JsonConverter value.converter.schemas.enable=false",
		want:     "warning decimal.handling.mode.*price.*base64",
	},
	"decimals as strings": {
		sql:      "ALTER TABLE shop.t ADD price DECIMAL(5,2)",
		settings: "value.converter=JsonConverter value.converter.schemas.enable=false decimal.handling.mode=string",
	},
	"truncated number": {settings: "column.truncate.to.1.chars=shop.t.id", want: "error .*hides the column shop.t.id"},
	"unused CA":        {settings: "database.ssl.ca=ca.pem database.ssl.mode=disabled", want: "warning database.ssl.ca"},
	"driver key":       {settings: "driver.useSSL=true database.ssl.mode=disabled", want: "error .*contradicts"},
	"queries":          {only: mysqltest.MySQL, settings: "include.query=true", want: "warning include.query.*SET"},
	"annotations": {
		only:     mysqltest.MariaDB,
		sql:      "SET GLOBAL binlog_annotate_row_events=OFF",
		settings: "include.query=true",
		want:     "warning include.query.*SET",
	},

	"position":    {sql: "REVOKE REPLICATION CLIENT ON *.* FROM cdc", want: "error .*GRANT REPLICATION CLIENT"},
	"log":         {sql: "REVOKE REPLICATION SLAVE ON *.* FROM cdc", want: "error .*GRANT REPLICATION SLAVE"},
	"connections": {sql: "ALTER USER cdc WITH MAX_USER_CONNECTIONS 1", want: "error .*max_user_connections"},
	"no tables":   {sql: "REVOKE SELECT ON *.* FROM cdc", want: "warning database.include.list.*GRANT SELECT"},
	"rows": {
		sql:  "REVOKE SELECT ON *.* FROM cdc; GRANT INSERT ON shop.t TO cdc",
		want: "error database.user.*GRANT SELECT",
	},
	"a column": {
		sql:  "REVOKE SELECT ON *.* FROM cdc; GRANT SELECT (id) ON shop.t TO cdc",
		want: "error database.user.*GRANT SELECT",
	},
	"lock":            {only: mysqltest.MySQL, sql: "REVOKE RELOAD ON *.* FROM cdc", want: "warning .*GRANT RELOAD"},
	"lock not needed": {only: mysqltest.MariaDB, sql: "REVOKE RELOAD ON *.* FROM cdc"},
	"table locks": {
		sql:      "REVOKE RELOAD ON *.* FROM cdc; GRANT LOCK TABLES ON shop.* TO cdc",
		settings: "snapshot.locking.mode=extended table.exclude.list=" + mysqltest.MarkerTable,
	},
	"table locks elsewhere": {
		sql:      "REVOKE RELOAD ON *.* FROM cdc; GRANT ALL ON other.* TO cdc",
		settings: "snapshot.locking.mode=extended",
		want:     "warning database.user.*GRANT RELOAD",
	},
	"lock by a role": {
		only: mysqltest.MySQL,
		sql: "REVOKE RELOAD ON *.* FROM cdc; CREATE ROLE locker; GRANT RELOAD ON *.* TO locker; " +
			"GRANT locker TO cdc; SET DEFAULT ROLE locker TO cdc",
	},

	"no signal table":                   {settings: "signal.data.collection=shop.s", want: "warning signal.data.*CREATE TABLE"},
	"signal table without its database": {settings: "signal.data.collection=s", want: "warning signal.data.*=s names no table"},
	"narrow signal table":               {settings: "signal.data.collection=shop.t", want: "warning signal.data.*2 columns"},
	"hidden signal table": {
		sql: "CREATE TABLE shop.s (id CHAR(42) PRIMARY KEY, type TEXT, data TEXT); " +
			"REVOKE SELECT ON *.* FROM cdc; GRANT SELECT ON shop.t TO cdc",
		settings: "signal.data.collection=shop.s",
		want:     "warning signal.data.collection.*GRANT SELECT",
	},

	"hidden table": {
		sql:      "REVOKE SELECT ON *.* FROM cdc",
		settings: "table.include.list=shop.t",
		want:     "error table.include.list.*GRANT SELECT",
	},
	"idle pattern": {settings: "table.include.list=shop.t,shop.typo", want: "warning table.include.list.*shop.typo"},
	"bad pattern":  {settings: "table.include.list=*.t", want: "error table.include.list.*nothing to repeat"},
	"no key":       {sql: "CREATE TABLE shop.u (n INT)", want: "warning message.key.columns.*shop.u"},
	"engine":       {sql: "ALTER TABLE shop.t ENGINE=MyISAM", want: "warning snapshot.locking.mode.*shop.t"},
	"excluded key": {settings: "column.exclude.list=shop.t.id", want: "error .*is in the key of events"},
	"idle types":   {settings: "datatype.propagate.source.type=INT", want: "warning datatype.*matches no type"},
	"used types":   {settings: "datatype.propagate.source.type=.*INT,.*DATE"},
	"idle mask":    {settings: "column.mask.with.3.chars=t.n", want: "error .*matches no captured column"},
	"idle filter":  {settings: "column.exclude.list=shop.later.n", want: "warning .*matches no captured column"},
	"idle list":    {settings: "snapshot.include.collection.list=t", want: "warning .*matches no captured table"},
	"idle override": {
		settings: "snapshot.select.statement.overrides=shop.x snapshot.select.statement.overrides.shop.x=SELECT(1)",
		want:     "warning .*overrides: shop.x matches no",
	},
	"idle key":                 {settings: "message.key.columns=shop.t:nope", want: "warning .*no captured table has the columns"},
	"mask":                     {settings: "column.mask.with.3.chars=shop.t.n", want: "error .*has the type INT"},
	"exclusion that works":     {settings: "table.exclude.list=shop.t"},
	"exclusion of a database":  {settings: "database.exclude.list=shop,sys"},
	"exclusion with a typo":    {settings: "table.exclude.list=shop.typo", want: "warning table.exclude.list.*shop.typo"},
	"exclusion of a bare name": {settings: "table.exclude.list=t", want: "warning table.exclude.list.*put shop.t into"},
	"exclusion by an old key":  {settings: "table.blacklist=t", want: "warning .*put shop.t into"},
	"exclusion of a database as a table": {
		settings: "table.exclude.list=shop",
		want:     `warning table.exclude.list.*put shop\[\.\]\.\* into`,
	},
	"exclusion of a table as a database": {
		settings: "database.exclude.list=shop.t",
		want:     "warning database.exclude.list.*put shop.t into table.exclude.list",
	},
	"cascade into a table without a key": {
		only:     mysqltest.MariaDB,
		sql:      "CREATE TABLE shop.u (n INT REFERENCES shop.t (id) ON DELETE CASCADE)",
		settings: "message.key.columns=shop.u:n", // or the events' lack of a key would be a second finding
		want:     "warning cascades.exclude.list.*shop.u.*primary key",
	},
}

// remedyPattern matches the statement that a finding names.
var remedyPattern = regexp.MustCompile(`SET GLOBAL \w+=\w+|(GRANT|CREATE TABLE|CALL) .*`)

func TestValidateNamesEachFlawAndWhatMendsIt(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	certificate := testenv.RSAServerCertificate(t)

	for _, flavor := range mysqltest.Flavors {
		s := mysqltest.StartServer(t, flavor, certificate...)

		for name, c := range findingCases {
			if c.only == "" || c.only == flavor {
				t.Run(string(flavor)+"/"+name, func(t *testing.T) { c.run(t, s) })
			}
		}
		t.Run(string(flavor)+"/a connector that streams", func(t *testing.T) { checkUsedReplicaID(t, s) })
	}
}

func TestValidateNamesFlawsThatNeedARestart(t *testing.T) {
	tier.In(t, tier.Oracle)

	for option, c := range map[string]findingCase{
		"--skip-log-bin":          {want: "error database.hostname.*log_bin=OFF"},
		"--binlog-ignore-db=shop": {want: "error database.hostname.*binlog-ignore-db"},
		"--gtid-mode=OFF":         {only: mysqltest.MySQL, want: "warning database.hostname.*gtid_mode=ON"},
		"--log-replica-updates=OFF": {
			only: mysqltest.MySQL,
			sql:  "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1'",
			want: "error database.hostname.*log_replica_updates",
		},
		"--log-slave-updates=OFF": {
			only: mysqltest.MariaDB,
			sql:  "CHANGE MASTER 'named' TO MASTER_HOST='127.0.0.1'; START SLAVE 'named' SQL_THREAD",
			want: "error database.hostname.*log_slave_updates",
		},
	} {
		for _, flavor := range mysqltest.Flavors {
			if c.only == "" || c.only == flavor {
				t.Run(string(flavor)+option, func(t *testing.T) { c.run(t, mysqltest.StartServer(t, flavor, option)) })
			}
		}
	}
}

// checkUsedReplicaID also shows that the documented privileges are enough to stream, and that over TLS.
func checkUsedReplicaID(t *testing.T, s *mysqltest.Server) {
	c := findingCase{settings: "database.server.id=77", sql: "ALTER USER cdc REQUIRE SSL"}
	connector := c.prepare(t, s)
	connector.Start()
	connector.MustCatchUp()

	connector.Config["database.user"] = "root" // on MariaDB, cdc may not list replicas
	wantFinding(t, connector, "")

	connector.Config["topic.prefix"] = "another"
	wantFinding(t, connector, "warning database.server.id.*another replica")
}

func (c findingCase) run(t *testing.T, s *mysqltest.Server) {
	connector := c.prepare(t, s)

	finding := wantFinding(t, connector, c.want)

	if remedy := remedyPattern.FindString(finding); remedy != "" {
		s.Exec(t, remedy)
		wantFinding(t, connector, "")
	}
}

// prepare creates a table and a user without flaws, and then adds the flaw.
func (c findingCase) prepare(t *testing.T, s *mysqltest.Server) *mysqltest.Connector {
	s.KillConnections(t)
	s.Exec(t, "DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop", "CREATE TABLE shop.t (id INT PRIMARY KEY, n INT)",
		"DROP USER IF EXISTS cdc", "CREATE USER cdc",
		"GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc")
	if c.sql != "" {
		s.Exec(t, strings.Split(c.sql, ";")...)
	}

	config := map[string]string{"database.user": "cdc"}
	for setting := range strings.FieldsSeq(c.settings) {
		key, value, _ := strings.Cut(setting, "=")
		config[key] = value
	}
	definition, err := mysql.Source.Definition()
	if err != nil {
		t.Fatal(err)
	}
	return mysqltest.NewConnector(t, definition, s, config)
}

// wantFinding checks that there is only the wanted finding, and returns it.
func wantFinding(t *testing.T, connector *mysqltest.Connector, want string) string {
	t.Helper()
	findings, err := connector.Validate()
	if err != nil {
		t.Fatal(err)
	}

	var lines []string
	for _, finding := range findings {
		for _, text := range finding.Errors {
			lines = append(lines, "error "+finding.Key+": "+text)
		}
		for _, text := range finding.Warnings {
			lines = append(lines, "warning "+finding.Key+": "+text)
		}
	}

	got := strings.Join(lines, "\n")
	if len(lines) > 1 || (got == "") != (want == "") || !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("want %q, got:\n%s", want, got)
	}
	return got
}
