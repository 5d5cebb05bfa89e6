package source

import (
	"cmp"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Config is the configuration of jdbc-source.
type Config struct {
	sqldb.Config

	TopicPrefix string `connect:"topic.prefix,default=,importance=high,affects=topics" doc:"Beginning of the topics, to which the name of the table is added. With a query it is the whole topic."`
	Mode        string `connect:"mode,required,one_of=bulk|incrementing|timestamp|timestamp+incrementing,affects=rows" doc:"Which rows a poll reads: all, those with a higher id, those with a later timestamp, or those that are later by timestamp and then by id."`

	Whitelist      []string      `connect:"table.whitelist,default=,selects,importance=high,affects=rows" doc:"Tables to read, with or without their schema. Without any list, all tables are read."`
	Blacklist      []string      `connect:"table.blacklist,default=,selects,affects=rows" doc:"Tables to leave out."`
	IncludeList    []string      `connect:"table.include.list,default=,selects,affects=rows" doc:"Regular expressions for the whole names of the tables to read, such as public\\.order.*."`
	ExcludeList    []string      `connect:"table.exclude.list,default=,selects,affects=rows" doc:"Regular expressions for the whole names of the tables to leave out."`
	CatalogPattern string        `connect:"catalog.pattern,selects,affects=rows" doc:"Pattern, as for LIKE, of the databases of MySQL or MariaDB whose tables are read. Otherwise it is the database of the URL, and those that a list names."`
	SchemaPattern  string        `connect:"schema.pattern,selects,affects=rows" doc:"Pattern, as for LIKE, of the schemas whose tables are read."`
	TableTypes     []string      `connect:"table.types,default=TABLE,affects=rows" doc:"Kinds of tables to read: TABLE, VIEW, and in PostgreSQL also PARTITIONED TABLE, MATERIALIZED VIEW and FOREIGN TABLE."`
	TableInterval  time.Duration `connect:"table.poll.interval.ms,default=60000,min=1,importance=low" doc:"How often (ms) to look for new tables, and for tables that have gone back behind their offsets."`

	Query       string              `connect:"query,default=,selects,affects=rows" doc:"A query to read in place of tables. It may have a WHERE, a UNION or a WITH of its own."`
	MaskedQuery connectapi.Password `connect:"query.masked,default=,selects,affects=rows" doc:"Like query, for one that must not appear in logs and errors."`
	QuerySuffix string              `connect:"query.suffix,default=,importance=low,affects=rows" doc:"Text that is added to the end of the statement that reads rows, such as LIMIT 10000."`

	IDColumn         string        `connect:"incrementing.column.name,default=,affects=rows" doc:"Column with a unique number that grows. If it is not set, it is the table's auto-increment column."`
	IDMapping        []string      `connect:"incrementing.column.mapping,default=,affects=rows" doc:"That column for each table, as a list of regex:column. It takes precedence over incrementing.column.name."`
	InitialID        int64         `connect:"incrementing.initial,default=-1,importance=low" doc:"Id after which a table without an offset is read. With -1 all rows are read."`
	GapWait          time.Duration `connect:"incrementing.gap.wait.ms,default=0,min=0" doc:"How long (ms) to wait for missing ids before the rows behind them are read."`
	TimeColumns      []string      `connect:"timestamp.column.name,default=,affects=rows" doc:"Column with the time of a row's last change. Of several columns, the first that is not null counts."`
	TimeMapping      []string      `connect:"timestamp.columns.mapping,default=,affects=rows" doc:"Those columns for each table, as a list of regex:[column|column]. It takes precedence over timestamp.column.name."`
	InitialTime      int64         `connect:"timestamp.initial,old_name=timestamp.initial.ms,importance=low" doc:"Time, in ms since 1970, after which a table without an offset is read. -1 is now; for a table that comes later, it is table.poll.interval.ms and a minute before the newest offset of the others. If it is not set or 0, all rows are read."`
	Delay            time.Duration `connect:"timestamp.delay.interval.ms,default=0,min=0" doc:"How old (ms) a timestamp must be before its row is read."`
	WaitsForOldest   bool          `connect:"timestamp.xmin.wait,default=true" doc:"Whether to wait for open transactions, so that rows which are committed late are not missed. It also holds for missing ids. It works with PostgreSQL, MySQL and MariaDB."`
	ValidatesNonNull bool          `connect:"validate.non.null,default=true,importance=low" doc:"Whether to refuse a table whose id or timestamp may be null. Rows in which it is null are never read."`

	PollInterval time.Duration `connect:"poll.interval.ms,default=5000,min=0" doc:"Pause (ms) between two polls of a table."`
	MaxRows      int32         `connect:"batch.max.rows,default=1000,min=1,importance=low" doc:"Most rows that are passed on at once."`
	Timeout      time.Duration `connect:"query.timeout.ms,default=1800000,min=1,importance=low" doc:"How long (ms) the database may take for a batch of rows."`
	MaxRetries   int32         `connect:"query.retry.attempts,default=-1,min=-1,importance=low" doc:"How often a poll that has failed is repeated before the task fails. -1 is no limit. A database that is away is always waited for."`
	Isolation    string        `connect:"transaction.isolation.mode,default=DEFAULT,one_of=DEFAULT|READ_UNCOMMITTED|READ_COMMITTED|REPEATABLE_READ|SERIALIZABLE|SQL_SERVER_SNAPSHOT,importance=low" doc:"Isolation level of the queries."`

	KeyColumns       []string `connect:"key.columns,default=none,affects=keys" doc:"Columns that make the key of a record, which is a struct: none, primary for those of the primary key, or a list."`
	NumericMapping   string   `connect:"numeric.mapping,one_of=none|precision_only|best_fit|best_fit_eager_double,affects=values" doc:"When a NUMERIC is no Decimal. precision_only makes integers of those with up to 18 digits and no scale. best_fit also makes doubles of the others with up to 18 digits, and best_fit_eager_double of all with a scale."`
	MapsPrecision    bool     `connect:"numeric.precision.mapping,default=false,importance=low,affects=values" doc:"The old way to say numeric.mapping=precision_only."`
	UnboundedNumeric string   `connect:"numeric.unconstrained,default=string,one_of=string|variable_scale|scale_127,affects=values" doc:"What a NUMERIC without a precision becomes: a string, Debezium's VariableScaleDecimal, or a Decimal with the scale 127, as in Confluent's connector."`
	Granularity      string   `connect:"timestamp.granularity,default=connect_logical,one_of=connect_logical|micros_long|micros_string|micros_iso_datetime_string|nanos_long|nanos_string|nanos_iso_datetime_string,affects=values" doc:"What a timestamp becomes. connect_logical is a Timestamp, which has milliseconds. A finer value fails the task unless this setting is written."`
	Calendar         string   `connect:"date.calendar.system,default=LEGACY,one_of=LEGACY|PROLEPTIC_GREGORIAN,importance=low,affects=values" doc:"LEGACY reads dates before 15 October 1582 as Julian ones, but not for the numbers and strings of timestamp.granularity."`
	OnBadValue       string   `connect:"event.converting.failure.handling.mode,default=fail,suggest=fail|warn|skip,importance=low" doc:"Whether a value that its field can't hold, such as a zero date, fails the task. With warn it is replaced with a condition, and with skip without one."`

	TaskTables string `connect:"task.tables,internal,default=" doc:"The tables of a task, as JSON."`
}

var otherKeys = slices.Concat(sqldb.OtherKeys, []connectapi.OtherKey{
	{
		Pattern: `quote\.sql\.identifiers|sql\.quote\.identifiers`,
		Ignored: "names are always quoted, and the case of a column's name does not matter",
	},
	{Pattern: `table\.names\.qualify`, Ignored: "tables are named with their schema; offsets without it are found"},
	{Pattern: `max\.buffer\.size|poll\.linger\.ms`, Ignored: "rows are passed on while they arrive"},
	{Pattern: `table\.monitoring\.startup\.polling\.limit\.ms`, Ignored: "tasks start when the tables are listed"},
})

func (c Config) usesID() bool   { return strings.HasSuffix(c.Mode, "incrementing") }
func (c Config) usesTime() bool { return strings.HasPrefix(c.Mode, "timestamp") }
func (c Config) isBulk() bool   { return c.Mode == "bulk" }

// query returns the user's query, or "" if tables are read.
func (c Config) query() string {
	return strings.TrimRight(cmp.Or(c.Query, string(c.MaskedQuery)), "; \t\r\n")
}

func (c Config) queryKey() string {
	if c.MaskedQuery != "" {
		return "query.masked"
	}
	return "query"
}

func (c Config) numericMapping() string {
	if c.NumericMapping == "" && c.MapsPrecision {
		return "precision_only"
	}
	return c.NumericMapping
}

func idleKeys(c Config, d sqldb.Dialect) []idlekeys.Condition {
	withMode, inDialect := "with mode="+c.Mode, "in "+d.String()
	return []idlekeys.Condition{
		c.IdleSSHKeys(), c.IdleAuthKeys(),
		idlekeys.When(c.query() != "", "with a query", "catalog.pattern", "schema.pattern", "table.types",
			"incrementing.column.mapping", "timestamp.columns.mapping"),
		idlekeys.When(!c.usesID(), withMode,
			"incrementing.column.name", "incrementing.column.mapping", "incrementing.initial"),
		idlekeys.When(!c.usesTime(), withMode,
			"timestamp.column.name", "timestamp.columns.mapping", "timestamp.initial", "timestamp.delay.interval.ms"),
		idlekeys.When(c.Mode != "incrementing", withMode, "incrementing.gap.wait.ms"),
		idlekeys.When(c.isBulk(), withMode, "timestamp.xmin.wait", "validate.non.null"),
		idlekeys.When(c.NumericMapping != "", "with numeric.mapping", "numeric.precision.mapping"),
		idlekeys.When(d.IsMySQL() || d == sqldb.SQLite, inDialect, "schema.pattern"),
		idlekeys.When(d.IsMySQL(), inDialect+", whose NUMERIC is a DECIMAL",
			"numeric.mapping", "numeric.precision.mapping"),
		idlekeys.When(!d.IsMySQL(), inDialect, "catalog.pattern"),
		idlekeys.When(d == sqldb.SQLite || d == sqldb.Oracle, inDialect, "transaction.isolation.mode"),
	}
}

// lateRowsKey returns the key that makes the mode wait a fixed time for late rows, and whether it is set.
func (c Config) lateRowsKey() (key string, isSet bool) {
	if c.usesTime() {
		return "timestamp.delay.interval.ms", c.Delay > 0
	}
	return "incrementing.gap.wait.ms", c.GapWait > 0
}
