package sqltarget

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The files testdata/statements-*.sql have what each dialect sends for the steps below, and what the steps return. The
// steps run one after another, and never for several tables in parallel, so the order of their statements is fixed.
func TestEachDialectSendsTheRecordedStatements(t *testing.T) {
	tier.In(t, tier.Full)
	onEach(t, func(t *testing.T, db *database) {
		s := newScript(t, db)
		for _, run := range []func(){
			s.types, s.mirror, s.longKeys, s.foreignKeys, s.scopes, s.softDeletes, s.history, s.withoutKey, s.adoption,
			s.groups, s.wholeTransactions, s.fullSchema, s.partitions, s.wayBack, s.copies, s.upserts,
		} {
			run()
		}

		text := strings.ReplaceAll(s.text.String(), s.address, "SERVER")
		golden.Compare(t, "statements-"+strings.ToLower(db.Dialect.String())+".sql", []byte(text))
	})
}

// script drives a target as the engine would.
type script struct {
	*database // its statements are not recorded
	*recorder
	t   *testing.T
	ctx context.Context

	connection sqldb.Config
	address    string // of the proxy, or the path of the file
	target     *Target
	generation int64 // of the last load
}

// newScript uses a database with a fixed name, since statements have that name and hashes of it.
func newScript(t *testing.T, db *database) *script {
	s := &script{database: db, recorder: &recorder{seen: map[string]bool{}}, t: t, ctx: t.Context(), address: db.Database()}
	s.connection = sqldb.Config{
		URL:      db.Keys["connection.url"],
		User:     db.Keys["connection.user"],
		Password: connectapi.Password(db.Keys["connection.password"]),
	}
	if db.Dialect == sqldb.SQLite {
		return s
	}

	server, err := url.Parse(strings.TrimPrefix(s.connection.URL, "jdbc:"))
	must(t, err)
	read, options, drop := s.readMySQL, "?useSSL=false", "DROP DATABASE IF EXISTS recorded"
	if db.Dialect == sqldb.PostgreSQL {
		read, options, drop = s.readPostgreSQL, "?sslmode=disable", drop+" WITH (FORCE)"
	}
	db.MustExec(drop, "CREATE DATABASE recorded")

	s.connection.URL = "jdbc:" + server.Scheme + "://" + server.Host + "/recorded" + options
	db.DB, err = sqldb.Open(s.connection)
	must(t, err)
	t.Cleanup(func() { db.Close() })

	s.address = proxy(t, server.Host, read)
	s.connection.URL = strings.Replace(s.connection.URL, server.Host, s.address, 1)
	return s
}

// begin begins a part of the script with a new target.
func (s *script) begin(title string, cfg Config) {
	s.note("\n-- ======== %s", title)
	cfg.Connection, cfg.Replica.Owner = s.connection, "pipeline"
	target, err := New(cfg)
	must(s.t, err)
	if s.Dialect == sqldb.SQLite {
		must(s.t, target.DB.DB.Close())
		target.DB.DB = s.openSQLite(s.t, s.address)
	}
	s.t.Cleanup(func() { target.DB.Close() })

	s.target = target
	renameAnySize(target)
	s.report("read the server", target.ReadServer(s.ctx))
}

// do ends the statements of a step, which must have succeeded.
func (s *script) do(step string, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Errorf("%s: %v", step, err)
	}
	s.note("-- ^ %s\n", step)
}

// report ends the statements of a step with its results. Of an error it has only the meaning, since the words of
// servers differ between their versions.
func (s *script) report(step string, results ...any) {
	for i, result := range results {
		if err, isError := result.(error); isError {
			_, isBlocked := errors.AsType[*replica.BlockedError](err)
			results[i] = fmt.Sprintf("error: blocked %t, pending %t, needs load %t, rejected %t", isBlocked,
				errors.Is(err, replica.ErrPending), errors.Is(err, replica.ErrNeedsLoad), table.IsRejection(err))
		}
	}
	text, err := json.Marshal(results)
	must(s.t, err)
	s.note("-- ^ %s: %s\n", step, text)
}

func all(results ...any) []any { return results }

var (
	textSchema    = connectapi.StringSchema
	instantSchema = connectapi.NewTimestamp().MustBuild()
	noon          = time.Date(2020, 1, 2, 12, 0, 0, 0, time.UTC)
)

func field(name string, schema *connectapi.Schema) replica.Column {
	return replica.Column{ID: name, Name: name, Source: name, Type: table.TypeOf(schema)}
}

func keyField(name string, schema *connectapi.Schema) replica.Column {
	c := field(name, schema)
	c.IsKey = true
	return c
}

func roleField(role replica.Role, schema *connectapi.Schema) replica.Column {
	c := field("_"+string(role), schema)
	c.Source, c.Role, c.IsKey = "", role, role == replica.RoleID
	return c
}

func schemaOf(columns []replica.Column) *connectapi.Schema {
	builder := connectapi.NewStruct("")
	for _, c := range columns {
		builder = builder.Field(c.Name, c.Type.Schema)
	}
	return builder.MustBuild()
}

func (s *script) table(name string, columns ...replica.Column) *replica.Table {
	t := &replica.Table{Name: s.target.TableName(replica.Name{Namespace: "public", Table: name}), Schema: schemaOf(columns)}
	for i, c := range columns {
		c.Native, _ = s.target.ColumnType(c)
		if t.Columns = append(t.Columns, c); c.IsKey {
			t.Key = append(t.Key, i)
		}
	}
	return t
}

func (s *script) usualTable(name string) *replica.Table {
	return s.table(name, keyField("id", integer), field("name", textSchema), field("at", instantSchema))
}

// stepAfter returns a step whose state follows the one that is stored under a name.
func (s *script) stepAfter(name string, t *replica.Table) *replica.Step {
	step := &replica.Step{Table: t, State: replica.State{Data: []byte(`{"owner":"pipeline"}`)}}
	s.QueryRow("SELECT revision FROM _penstock_tables WHERE name = '" + name + "'").Scan(&step.State.Revision) // it may have none
	step.State.Revision++
	return step
}

func (s *script) step(t *replica.Table) *replica.Step { return s.stepAfter(t.Name.Table, t) }

func (s *script) change(from, to *replica.Table) *replica.Step {
	step := s.stepAfter(from.Name.Table, to)
	step.From = from
	return step
}

// batch returns a row for each number, whose values follow from that.
func (s *script) batch(op replica.Op, columns []replica.Column, numbers ...int) *replica.Batch {
	b := &replica.Batch{Op: op, Columns: columns, Schema: schemaOf(columns)}
	for _, n := range numbers {
		var row []byte
		for _, c := range columns {
			switch c.Type.Schema {
			case textSchema:
				row = connectapi.AppendString(row, fmt.Sprint("text ", n))
			case connectapi.BooleanSchema:
				row = connectapi.AppendBool(row, false)
			case instantSchema:
				row = connectapi.AppendInt(row, noon.UnixMilli())
			default:
				row = connectapi.AppendInt(row, int64(n))
			}
		}
		b.Rows = append(b.Rows, row)
	}
	return b
}

func upTo(count int) (numbers []int) {
	for n := range count {
		numbers = append(numbers, n+1)
	}
	return numbers
}

func (s *script) write(t *replica.Table, batches ...*replica.Batch) error {
	return s.target.Write(s.ctx, s.step(t), batches)
}

func (s *script) create(t *replica.Table, numbers ...int) {
	s.do("create "+t.Name.Table, s.target.Create(s.ctx, s.step(t)))
	s.do("append", s.write(t, s.batch(replica.Append, t.Columns, numbers...)))
}

func (s *script) loadOf(t *replica.Table) *replica.Load {
	s.generation++
	return &replica.Load{Table: t, Generation: s.generation, IsCurrent: func(replica.State) bool { return true }}
}

// load fills a table in one range. stepFor returns its next step.
func (s *script) load(target replica.Loader, t *replica.Table, stepFor func(*replica.Table) *replica.Step, numbers ...int) {
	w, err := target.OpenRanges(s.ctx, s.loadOf(t))
	must(s.t, err)
	must(s.t, w.Add(s.ctx, 0, s.batch(replica.Append, t.Columns, numbers...)))
	s.do("write a range", endRange(s.t, w, 0))
	w.Close()

	end := stepFor(t)
	end.EndsRanges = true
	s.do("end the ranges", target.(replica.Indexer).EndRanges(s.ctx, end, true))
}

func large(step *replica.Step) *replica.Step {
	step.AwaitsRanges, step.IsLoading, step.ExpectedRows = true, true, 1_000_000
	return step
}

// stage loads the staging table of a table.
func (s *script) stage(t *replica.Table, structure *tablestream.Structure, numbers ...int) *replica.Table {
	staged := *t
	staged.IsStaged = true
	step := large(s.step(&staged))
	step.Structure = structure
	s.do("stage "+t.Name.Table, s.target.Stage(s.ctx, step))
	s.load(s.target, &staged, s.step, numbers...)
	return &staged
}

func (s *script) resync(from, to *replica.Table, numbers ...int) {
	s.stage(to, nil, numbers...)
	step := s.step(to)
	step.From = from
	s.report("swap", s.target.Swap(s.ctx, step))
}

func (s *script) scan(t *replica.Table, f *tablescan.Filter) {
	var texts []string
	err := s.target.Scan(s.ctx, t, t.Columns, f, func(row *tablescan.Row) error {
		texts = append(texts, string(row.Text(0))+" "+string(row.Text(len(t.Columns)-1)))
		return nil
	})
	s.report("scan", slices.Sorted(slices.Values(texts)), err)
}

var setField = regexp.MustCompile(`\w+:(true|[1-9]\d*)`)

// types records the type, the limits and the forms of originals that each kind of column gets.
func (s *script) types() {
	declared := func(b *connectapi.Builder, sourceType, length string) *connectapi.Schema {
		return b.Parameter("__debezium.source.column.type", sourceType).Parameter("__debezium.source.column.length", length).MustBuild()
	}
	named := func(t connectapi.Type, name string) *connectapi.Builder { return connectapi.NewSchema(t).Name(name) }
	decimal := func(precision string, scale int) *connectapi.Schema {
		return connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", precision).MustBuild()
	}
	document, xml := named(connectapi.TypeString, "io.debezium.data.Json"), named(connectapi.TypeString, "io.debezium.data.Xml").MustBuild()
	schemas := []*connectapi.Schema{
		connectapi.BooleanSchema, connectapi.Int8Schema, integer, connectapi.Float32Schema, connectapi.BytesSchema, textSchema,
		instantSchema, connectapi.NewDate().MustBuild(), connectapi.NewTime().MustBuild(), connectapi.NewDecimal(2).MustBuild(),
		decimal("10", 2), decimal("70", 2), decimal("2000", 2), document.MustBuild(), declared(document, "JSONB", "0"), xml, keySchema,
		connectapi.NewArray(xml).MustBuild(), connectapi.NewArray(integer).MustBuild(),
		declared(connectapi.NewSchema(connectapi.TypeString), "VARCHAR", "5"),
		named(connectapi.TypeString, "io.debezium.time.ZonedTimestamp").MustBuild(),
		named(connectapi.TypeInt64, "io.debezium.time.MicroTime").Parameter(table.BeyondDayParameter, "true").MustBuild(),
		named(connectapi.TypeString, "io.debezium.data.Enum").Parameter("allowed", "a,b").MustBuild(),
		connectapi.NewStruct("io.debezium.data.geometry.Geometry").Field("wkb", connectapi.BytesSchema).
			Field("srid", connectapi.OptionalInt32Schema).MustBuild(),
	}

	for _, schema := range []string{"rows", streamspec.FullSchema} {
		s.begin("Types with the schema "+schema, Config{Schema: schema})
		for _, of := range schemas {
			usual, compact := field("c", of), field("c", of)
			compact.IsCompact = true

			var natives []string
			for _, c := range []replica.Column{keyField("c", of), compact} {
				native, _ := s.target.ColumnType(c)
				natives = append(natives, native)
			}
			var limits table.Limits
			usual.Native, limits = s.target.ColumnType(usual)
			hasOriginals := s.target.FormsOf(&replica.Table{IsFull: s.target.HasFullSchema}, usual) != ""
			s.note("-- %s: %s, as a key or compact %q, originals %t, limits %s", usual.Type, usual.Native, natives, hasOriginals,
				setField.FindAllString(fmt.Sprintf("%+v", limits), -1))
		}
	}
}

func (s *script) mirror() {
	s.begin("A mirror", Config{})
	r, t := s.target, s.usualTable("mirror")
	traits := r.Traits()
	s.report("traits", traits.MaxNameBytes, traits.IgnoresCase, traits.HasAtomicDDL, traits.Concurrency, traits.PrefersKeyOrder, traits.Linger)
	s.report("the server", r.Fidelity(), r.FoldsTableNames(), r.Ping(s.ctx))
	for _, name := range []string{"xmin", "DB_ROW_ID", "pg_x", "sqlite_x", "_penstock_x", "a😀 "} {
		s.report("names", r.ColumnName(name), r.TableName(replica.Name{Namespace: name, Table: name}))
	}
	s.report("inspect", all(r.Inspect(s.ctx, t.Name))...)
	s.do("create for a load", r.Create(s.ctx, large(s.step(t))))
	s.load(r, t, s.step, upTo(120)...)
	s.report("inspect a group", len(all(r.InspectGroup(s.ctx, []replica.Name{t.Name}))))
	_, err := r.IdentifyDatabase(s.ctx, "recorded")
	s.do("identify the database", err)

	s.do("upsert, patch and delete", s.write(t, s.batch(replica.Upsert, t.Columns, 1, 200),
		s.batch(replica.Patch, t.Columns[:2], 2), s.batch(replica.Delete, t.Columns[:1], 3)))
	s.do("upsert a backlog", s.write(t, s.batch(replica.Upsert, t.Columns, upTo(1100)...)))
	s.do("truncate", r.Truncate(s.ctx, s.step(t)))
	if spool, _ := r.OpenSpool(s.ctx, t); spool != nil {
		must(s.t, spool.Add(s.ctx, s.batch(replica.Append, t.Columns, 1, 2)))
		s.do("spool", spool.Commit(s.ctx, s.step(t)))
		spool.Close()
	}
	s.do("upsert", s.write(t, s.batch(replica.Upsert, t.Columns, 1, 2)))

	s.report("check the columns", r.CheckColumns(s.ctx, t, t.Columns))
	s.report("can it be compared", all(r.WhyNotCompared(s.ctx, t))...)
	s.report("can it be read in ranges", all(r.RangeRows(s.ctx, t, 0))...)
	s.report("audit", all(r.Audit(s.ctx, t, ""))...)
	for _, source := range []string{tablestream.PostgreSQL, tablestream.MySQL} {
		d := &tablestream.Definition{Dialect: source, Columns: make([]tablestream.Column, len(t.Columns))}
		s.do("compare exactly with "+source, r.CompareExactly(s.ctx, t, d, slices.Clone(t.Columns)))
	}
	s.scan(t, nil)

	title := field("name", textSchema)
	title.Name = "title"
	altered := s.table("mirror", keyField("id", integer), title, field("size", connectapi.Int32Schema))
	step := s.change(t, altered)
	step.Fill = s.batch(replica.Patch, altered.Columns[2:], 7)
	s.do("drop, rename and fill columns", r.Alter(s.ctx, step))
	widened := s.table("mirror", keyField("id", integer), title, field("size", integer))
	s.report("change a type", r.Alter(s.ctx, s.change(altered, widened)))

	s.MustExec("CREATE INDEX by_size ON mirror (size)")
	s.resync(widened, widened, 5, 6)
	s.resync(widened, t, 7, 8)
	renamed := s.usualTable("renamed")
	s.do("rename", r.Rename(s.ctx, s.change(t, renamed)))
	s.MustExec("DROP TABLE renamed")
	s.report("write into a dropped table", s.write(renamed, s.batch(replica.Upsert, t.Columns, 1)))
}

func (s *script) longKeys() {
	s.begin("Long keys", Config{})
	t := s.table("long_keys", keyField("id", textSchema))
	s.create(t, 1)
	b := s.batch(replica.Upsert, t.Columns)
	b.Rows = [][]byte{connectapi.AppendString(nil, strings.Repeat("k", 1000))}
	s.do("upsert a long key", s.write(t, b))
	s.report("check the columns", s.target.CheckColumns(s.ctx, t, t.Columns))

	var columns []replica.Column
	for _, n := range upTo(17) {
		columns = append(columns, keyField(fmt.Sprint("k", n), integer))
	}
	s.create(s.table("wide_keys", columns...), 1)
}

func (s *script) foreignKeys() {
	s.begin("The foreign keys of a user", Config{})
	t := s.usualTable("referred")
	s.create(t, 1, 2)
	s.MustExec("CREATE TABLE referring (id BIGINT PRIMARY KEY, FOREIGN KEY (id) REFERENCES referred (id))", "INSERT INTO referring VALUES (1)")

	s.report("can it be compared", all(s.target.WhyNotCompared(s.ctx, t))...)
	s.report("delete a parent", s.write(t, s.batch(replica.Delete, t.Columns[:1], 1)))
	s.resync(t, s.table("referred", keyField("id", integer), field("name", integer), field("size", integer)), 1, 3)
	s.report("truncate", s.target.Truncate(s.ctx, s.step(t)))
}

func (s *script) scopes() {
	s.begin("Scopes", Config{})
	t := s.table("scoped", keyField("shard", textSchema), keyField("id", integer), field("at", instantSchema))
	s.create(t, 1, 2, 3)
	scope := &replica.Scope{Shards: []string{"text 2"}, Column: 1, Type: t.Columns[1].Type, Values: tablestream.ValuesIn(tablestream.Span{2, 5})}

	s.stage(t, nil, 2)
	step := s.change(t, t)
	step.Scope = scope
	s.do("swap a scope", s.target.Swap(s.ctx, step))

	ofTimes := &replica.Scope{Column: 2, Type: t.Columns[2].Type, Values: tablestream.ValuesIn(tablestream.Span{0, noon.UnixMicro()})}
	ofKeys := &replica.Scope{Column: 0, Type: table.TypeOf(integer), Values: scope.Values}
	ignore := func(*tablescan.Row) error { return nil }
	s.do("scan a scope", s.target.ScanScope(s.ctx, t, t.Columns, scope, ignore))
	s.do("scan a scope of times", s.target.ScanScope(s.ctx, t, t.Columns, ofTimes, ignore))
	referred := s.table("referred", keyField("id", integer))
	s.do("scan a range of keys", s.target.ScanScope(s.ctx, referred, referred.Columns, ofKeys, ignore))

	var row tablescan.Row
	row.Add(append(row.Buffer(), '1'))
	d := &tablestream.Definition{Columns: []tablestream.Column{{Name: "id", Schema: tablestream.Schema{Schema: integer}}}, Key: []int{0}}
	f, err := tablescan.NewFilter(d, &tablescan.Match{Values: []tablescan.Tuple{tablescan.Tuple(row.AppendKey(nil, d.Key))}})
	must(s.t, err)
	s.scan(referred, f)
}

func (s *script) softDeletes() {
	s.begin("Soft deletes and erasure", Config{})
	t := s.table("soft", keyField("id", integer), roleField(replica.RoleDeleted, connectapi.BooleanSchema),
		roleField(replica.RoleGeneration, integer), roleField(replica.RoleSyncedAt, instantSchema))
	s.create(t, 1, 2)

	step := s.step(t)
	step.Fill = s.batch(replica.Patch, t.Columns[3:], 0)
	s.do("sweep", s.target.Sweep(s.ctx, step, 2))

	keys := s.batch(replica.Delete, t.Columns[:1], 1)
	recheck := func(context.Context) (*replica.Batch, error) { return keys, nil }
	s.do("erase", sessionTarget{s.target}.RemoveRows(s.ctx, &replica.Removal{Table: t, Keys: keys, Recheck: recheck}))
}

func (s *script) history() {
	s.begin("A history", Config{})
	columns := []replica.Column{field("id", integer), roleField(replica.RoleOp, textSchema), roleField(replica.RoleID, integer)}
	t := s.table("history", columns...)
	s.create(t, 1, 2)

	s.MustExec("ALTER TABLE history ADD COLUMN size BIGINT")
	s.report("repeat an alteration", s.target.Alter(s.ctx, s.change(t, s.table("history", append(columns, field("size", integer))...))))
}

func (s *script) keylessTable(name string) *replica.Table {
	return s.table(name, field("id", integer), roleField(replica.RoleHash, textSchema), roleField(replica.RoleID, integer))
}

func (s *script) withoutKey() {
	s.begin("A table without a key, and its cutover", Config{})
	t := s.keylessTable("keyless")
	s.create(t, 1, 2)
	s.do("index the hashes", s.target.IndexHashes(s.ctx, t))
	s.report("find", all(s.target.Find(s.ctx, t, map[string]int{"text 1": 1}))...)
	s.resync(t, t, 3, 4)

	s.cutOver(t)
	s.report("list the tables", all(s.target.ListTables(s.ctx))...)
}

func (s *script) cutOver(t *replica.Table) {
	tables := []*replica.Table{t}
	gaps, err := s.target.Validate(s.ctx, tables)
	s.report("validate", len(gaps), err)
	s.do("set the sequences", s.target.SetSequences(s.ctx, tables, []tablescan.Sequence{{Table: t.Source, Column: "id", Next: "50"}}))
	gaps, err = s.target.AddDeferred(s.ctx, tables)
	s.report("add what is deferred", len(gaps), err)
	s.do("hand over", s.target.HandOver(s.ctx, tables))

	found, err := s.target.FindCutoverMark(s.ctx, t.Name)
	must(s.t, err)
	s.report("find the cutover", found.Removal)
}

func (s *script) adoption() {
	s.begin("Adoption", Config{})
	s.MustExec("CREATE TABLE adopted (id INT PRIMARY KEY, other INT NOT NULL)", "INSERT INTO adopted VALUES (9, 9)",
		"CREATE TABLE prepared (id INT PRIMARY KEY, name VARCHAR(20), note VARCHAR(20))",
		"CREATE TABLE prepared_keyless (id INT)")
	s.resync(nil, s.usualTable("adopted"), 1)

	t, keyless := s.usualTable("prepared"), s.keylessTable("prepared_keyless")
	t.IsPrepared, keyless.IsPrepared = true, true
	s.report("survey", all(s.target.Survey(s.ctx, t.Name))...)
	s.resync(nil, t, 1, 2)
	s.resync(nil, keyless, 1, 2)
	s.do("patch", s.write(t, s.batch(replica.Patch, t.Columns[:2], 1)))

	title := field("name", textSchema)
	title.Name = "title"
	altered := s.table("prepared", keyField("id", integer), title, field("size", integer))
	altered.IsPrepared = true
	s.do("alter", s.target.Alter(s.ctx, s.change(t, altered)))
	s.report("check the columns", s.target.CheckColumns(s.ctx, altered, altered.Columns))
	s.scan(altered, nil)
}

// runGroup makes a call of one kind for each table.
func (s *script) runGroup(ctx context.Context, kind replica.CallKind, op replica.Op, tables []*replica.Table) {
	var calls []*replica.Call
	for _, t := range tables {
		rows := []*replica.Batch{s.batch(op, t.Columns, 1)}
		calls = append(calls, &replica.Call{Kind: kind, Step: s.step(t), Load: s.loadOf(t), Batches: rows})
	}
	err := s.target.RunGroup(ctx, calls)
	s.report(fmt.Sprint("a group of the kind ", kind), calls[0].IsDone, calls[0].Err, err)
}

func (s *script) groups() {
	s.begin("Groups", Config{})
	tables := []*replica.Table{s.usualTable("grouped_1"), s.usualTable("grouped_2")}
	s.runGroup(s.ctx, replica.CallCreate, replica.Append, tables)
	s.runGroup(s.ctx, replica.CallRange, replica.Append, tables)
	s.runGroup(s.ctx, replica.CallEndRanges, replica.Append, tables)
	s.runGroup(s.ctx, replica.CallWrite, replica.Upsert, tables)
}

func (s *script) wholeTransactions() {
	s.begin("Whole transactions", Config{Consistency: streamspec.Transactional})
	var tables []*replica.Table
	for _, n := range upTo(4) {
		tables = append(tables, s.table(fmt.Sprint("whole_", n), keyField("id", integer), field("place", integer), field("size", integer)))
		s.create(tables[n-1], 1, 2)
	}
	inTransaction := func(step string, run func(context.Context) error) {
		tx, err := s.target.Begin(s.ctx)
		must(s.t, err)
		must(s.t, run(replica.WithTransaction(s.ctx, tx)))
		s.do(step, tx.Commit(s.ctx))
	}

	// The two rows exchange the values of a unique index.
	t := tables[0]
	s.MustExec("UPDATE whole_1 SET place = place + 10", "UPDATE whole_1 SET place = 13 - place", "CREATE UNIQUE INDEX by_place ON whole_1 (place)")
	step, truncation := s.step(t), s.step(tables[1])
	inTransaction("exchange values and truncate", func(ctx context.Context) error {
		if err := s.target.Truncate(ctx, truncation); err != nil {
			return err
		}
		return s.target.Write(ctx, step, []*replica.Batch{s.batch(replica.Patch, t.Columns[:2], 1, 2)})
	})
	inTransaction("commit a group", func(ctx context.Context) error {
		s.runGroup(ctx, replica.CallWrite, replica.Upsert, tables)
		return nil
	})
}

func (s *script) sourceDialect() string {
	if s.Dialect == sqldb.PostgreSQL {
		return tablestream.PostgreSQL
	}
	return tablestream.MySQL
}

func (s *script) reconcile(t *replica.Table, structure *tablestream.Structure) {
	step := s.step(t)
	step.Structure = structure
	result, err := s.target.Reconcile(s.ctx, step)
	s.report("furnish "+t.Name.Table, len(result.Omitted), len(result.Refused), result.HasWaiting, err)
}

func (s *script) createFull(t *replica.Table, structure *tablestream.Structure) {
	t.IsFull, t.Source = true, structure.Table
	step := s.step(t)
	step.Structure = structure
	s.do("create "+t.Name.Table, s.target.Create(s.ctx, step))
	s.do("append", s.write(t, s.batch(replica.Append, t.Columns, 1, 2)))
	s.reconcile(t, structure)
}

func (s *script) fullSchema() {
	s.begin("The full schema", Config{Schema: streamspec.FullSchema})
	parents, children := s.table("parents", keyField("id", integer), field("size", integer)), s.keylessTable("children")
	ofSize := tablestream.Expression{SQL: "(size)", Columns: []string{"size"}}
	ofParents := &tablestream.Structure{
		Table:   parents.Name,
		Dialect: s.sourceDialect(),
		Comment: "a comment",
		Columns: []tablestream.ColumnDetails{
			{Name: "id", Type: "bigint", IsNotNull: true, Identity: tablestream.ByDefault},
			{Name: "size", Type: "bigint", IsNotNull: true, Default: &tablestream.Expression{SQL: "5"}},
		},
		Indexes:        []tablestream.Index{{Name: "of_size", Expression: ofSize, IsUnique: true, Parts: []tablestream.IndexPart{{Column: "size"}}}},
		Checks:         []tablestream.Check{{Name: "is_small", Expression: tablestream.Expression{SQL: "(size < 100)", Columns: ofSize.Columns}}},
		ReferencedBy:   []replica.Name{children.Name},
		HasRowSecurity: s.Dialect == sqldb.PostgreSQL,
		Types: []tablestream.UserType{
			{Name: replica.Name{Namespace: "public", Table: "mood"}, Kind: tablestream.EnumType, Labels: []string{"sad"}},
			{Name: replica.Name{Namespace: "public", Table: "amount"}, Kind: tablestream.DomainType, SQL: "integer NOT NULL"},
			{Name: replica.Name{Namespace: "public", Table: "pair"}, SQL: "(a integer)"},
		},
	}
	key := tablestream.ForeignKey{Name: "has_parent", Columns: []string{"id"}, Parent: parents.Name, ParentColumns: []string{"id"}}
	s.createFull(children, &tablestream.Structure{Table: children.Name, Dialect: s.sourceDialect(), ForeignKeys: []tablestream.ForeignKey{key}})
	s.createFull(parents, ofParents)

	s.report("violate a check", s.write(parents, s.batch(replica.Upsert, parents.Columns, 200)))
	dropped, err := s.target.Relax(s.ctx, parents)
	s.report("relax", len(dropped), err)

	ofParents.Types[0].Labels, ofParents.Types[2].SQL = []string{"glad", "sad"}, "(a integer, b text)"
	s.stage(parents, ofParents, 1, 2)
	s.do("swap", s.target.Swap(s.ctx, s.change(parents, parents)))
	s.reconcile(parents, ofParents)
	s.scan(parents, nil)

	altered := *parents
	altered.Columns = parents.Columns[:1]
	s.do("drop a column", s.target.Alter(s.ctx, s.change(parents, &altered)))

	own := replica.OwnTables{Current: []*replica.Table{children}, Dropped: []*replica.Table{s.usualTable("adopted")}}
	for _, op := range []dbobjects.Op{dbobjects.OpCompare, dbobjects.OpPlan} {
		request := dbobjects.Request{Op: op, Database: &dbobjects.Database{Dialect: s.sourceDialect()}}
		s.report(string(op), all(s.target.HandleObjects(s.ctx, request, func() (replica.OwnTables, error) { return own, nil }))...)
	}
	s.report("tidy", all(s.target.Tidy(s.ctx, own))...)
	s.do("set the sequences", s.target.SetSequences(s.ctx, []*replica.Table{parents},
		[]tablescan.Sequence{{Table: parents.Source, Column: "id", Next: "50"}}))
	s.do("release", s.target.SchemaReconciler.Release(s.ctx, parents))
	s.cutOver(children)
}

func (s *script) partitions() {
	if s.Dialect != sqldb.PostgreSQL {
		return
	}

	s.begin("Partitions", Config{Schema: streamspec.FullSchema})
	t := s.table("parted", keyField("id", integer))
	t.Layout = "by id"
	structure := &tablestream.Structure{Table: t.Name, Dialect: tablestream.PostgreSQL, Partitioning: &tablestream.Partitioning{
		Expression: tablestream.Expression{SQL: "LIST (id)", Columns: []string{"id"}},
		Partitions: []tablestream.Partition{{Name: replica.Name{Namespace: "public", Table: "part"}, Bound: "FOR VALUES IN (1, 2)"}},
	}}
	s.createFull(t, structure)

	s.report("write a row without a partition", s.write(t, s.batch(replica.Upsert, t.Columns, 3)))
	s.report("relax", all(s.target.Relax(s.ctx, t))...)
	for _, from := range []*replica.Table{t, nil} {
		s.stage(t, structure, 1)
		step := s.step(t)
		step.From = from
		s.do("swap", s.target.Swap(s.ctx, step))
	}
}

func (s *script) wayBack() {
	s.begin("The way back", Config{Attaches: true, Schema: streamspec.FullSchema, Consistency: streamspec.Transactional})
	s.MustExec("CREATE TABLE old (id BIGINT PRIMARY KEY, size BIGINT, note VARCHAR(20), at TIMESTAMP NULL)")
	t, altered := s.table("old", keyField("id", integer)), s.table("old", keyField("id", integer), field("size", integer))
	t.IsPrepared, t.IsFallback, altered.IsPrepared, altered.IsFallback = true, true, true, true
	s.report("check", s.target.CheckFallback(s.ctx, t))
	if s.Dialect == sqldb.SQLite {
		return
	}

	s.do("attach", s.target.Attach(s.ctx, s.step(t)))
	step := s.change(t, altered)
	step.Fill = s.batch(replica.Patch, altered.Columns[1:], 7)
	s.do("fill an old column", s.target.Alter(s.ctx, step))

	s.stage(altered, nil, 1)
	s.do("prepare the swap", s.target.PrepareSwap(s.ctx, s.change(altered, altered)))
	step = s.change(altered, altered)
	tx, err := s.target.Begin(s.ctx)
	must(s.t, err)
	must(s.t, s.target.Swap(replica.WithTransaction(s.ctx, tx), step))
	s.do("swap in a shared transaction", tx.Commit(s.ctx))
	s.do("clean up", s.target.CleanUpSwap(s.ctx, t.Name))
}

func (s *script) copies() {
	s.begin("A copy that replaces a table", Config{Replica: replica.Config{Copy: "load"}, Existing: copies.KeepTypes})
	s.MustExec("CREATE TABLE replaced (id INT PRIMARY KEY, name VARCHAR(20) NOT NULL, gone INT)")
	t := s.table("replaced", field("id", integer), field("name", textSchema), roleField(replica.RoleID, integer))

	s.report("match the columns", all(s.target.MatchColumns(s.ctx, t))...)
	_, err := s.target.ListParts(s.ctx, t.Name)
	s.do("list the parts", err)
	s.do("keep the constraints", s.target.KeepConstraints(s.ctx, s.stage(t, nil, 1, 2)))
	s.do("swap", s.target.Swap(s.ctx, s.step(t)))
	s.do("end the copy", s.target.HandOver(s.ctx, []*replica.Table{t}))
}

func (s *script) upserts() {
	s.begin("A copy with --upsert", Config{Replica: replica.Config{Copy: "load"}, Existing: copies.Upsert})
	s.MustExec("CREATE TABLE upserted (id INT PRIMARY KEY, name VARCHAR(20), at TIMESTAMP NULL)", "INSERT INTO upserted (id) VALUES (1)")
	a, t := s.target.ForTask().(*appender), s.usualTable("upserted")
	stepFor := func(t *replica.Table) *replica.Step { return s.stepAfter(addedPrefix+t.Name.Table, t) }

	s.report("match a missing table", all(a.MatchColumns(s.ctx, s.usualTable("upsertet")))...)
	s.report("match the columns", all(a.MatchColumns(s.ctx, t))...)
	s.do("create the staging table", a.Create(s.ctx, stepFor(t)))
	s.load(a, t, stepFor, 1, 2)
	s.report("add the rows", all(a.AddRows(s.ctx, []*replica.Table{t}))...)
	s.do("end the copy", a.HandOver(s.ctx, []*replica.Table{t}))
}
