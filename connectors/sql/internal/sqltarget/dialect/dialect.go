// Package dialect is the boundary between the SQL target and its databases. [Dialect] lists all that a database has to
// implement, and the other files have the values that pass the boundary.
package dialect

import (
	"context"
	"database/sql"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// Dialect is what the SQL target needs of one kind of database. The packages postgresql, mysql and sqlite implement
// it, and each has a file for each of the parts below.
//
// No method has a default. If a database needs nothing for an operation, its method says why.
//
// A fourth database also needs the following, for which the compiler does not ask:
//
//   - A line in dialects.go, a scheme in the sink's capabilities.go, and a line in internal/installation/systems.go.
//   - A driver, quoting and parameters in package sqldb, and a case in each switch over dialects in the packages cells,
//     statements, catalog and batches. The target shares those with the JDBC sink, and their last cases are not neutral.
//   - For the full schema, the design of its tables in package fullschema/ddl.
//   - The SQL that the target sends to any database with the feature: information_schema and CREATE SCHEMA for namespaces,
//     CREATE TEMPORARY TABLE … AS SELECT for unique values that rows exchange, the row "excluded" if a swap merges rows, and
//     NOT VALID if foreign keys are deferred.
type Dialect interface {
	Direct     // in the files of their subjects
	Sessions   // sessions.go
	Errors     // errors.go
	Types      // types.go
	Catalog    // catalog.go
	Tables     // tables.go
	Loads      // loads.go
	Swaps      // swap.go
	Upserts    // upserts.go
	FullSchema // fullschema.go
}

// Direct has the methods that the engine calls, and to which the target adds nothing. Package replica describes them.
type Direct interface {
	replica.CaseFolder
	replica.Customizer
	replica.DatabaseIdentifier
	replica.HashIndexer
	replica.TableIdentifier
	replica.Spooler

	ColumnName(source string) string
	ColumnType(c replica.Column) (native string, limits table.Limits)
	Fidelity() string

	// Ping lets a plan measure the round trip to the server.
	Ping(ctx context.Context) error
}

// Sessions sets up connections and transactions.
type Sessions interface {
	// Traits returns the traits that depend on the database: names, atomic DDL, concurrency, key order and linger.
	Traits() replica.Traits

	// CheckSettings returns the warnings and errors of a configuration that only the server can tell.
	CheckSettings(ctx context.Context, types []tablestream.TypeRule) error

	// ReadFeatures reads and caches what the server and the user can do. Its calls do not overlap.
	ReadFeatures(ctx context.Context) error

	// PrepareConnection is called before each transaction, and returns the first statements of that transaction. Those
	// must limit how long it waits for locks and for its client, and turn foreign keys off for the full schema.
	PrepareConnection(ctx context.Context, conn *sql.Conn) (first []string, err error)

	// AwaitWriters waits until this process may begin a transaction. The caller calls done when that has ended.
	AwaitWriters(ctx context.Context) (done func(), err error)

	// AllowReadsBesideWrites makes sure that the pool has a connection for queries while a transaction is open.
	AllowReadsBesideWrites()

	// ChangeDefinition runs a step that alters, empties or replaces a table, in a transaction.
	ChangeDefinition(ctx context.Context, change func(*batches.Transaction) error) error

	// TryDDL returns the error of run as the refusal if the server has refused a statement. The transaction goes on.
	TryDDL(ctx context.Context, tx *batches.Transaction, run func() error) (refusal, err error)

	// EachGrouped runs a quick job for each index below count, with as few round trips as it can, and returns the first
	// error. The job must be repeatable, and safe to run beside the others.
	EachGrouped(ctx context.Context, count int, job func(ctx context.Context, i int) error) error

	// SelectRows passes the cells of each row of a query to each, as texts or bytes. Null is nil.
	SelectRows(ctx context.Context, q Query, each func(cells [][]byte) error) error

	// Checkpoint is called after the last write of a task or a copy.
	Checkpoint(ctx context.Context) error
}

// Errors classifies the errors of the database in more detail than [sqldb.Class]. The methods accept any error.
type Errors interface {
	CauseOf(err error) Cause

	// ViolatedKind returns the kind of constraint that may have refused a row, or "".
	ViolatedKind(err error) ddl.Kind

	// Annotate adds what only this database knows to an error. If it reports true, the result also has its meaning for
	// the engine, such as a [replica.BlockedError].
	Annotate(err error) (isClassified bool, annotated error)

	// WordsOf returns the server's message without its code, and the detail that names the row. Either may be empty.
	WordsOf(err error) (message, detail string)

	// DescribeRefusal returns why the server has refused DDL, without the values of any row.
	DescribeRefusal(err error) string

	// GrantStatement returns the statement that gives the user the privileges that replicas need.
	GrantStatement() string

	// LockHolders returns the id and a description of some sessions that have locked a table, if the server tells.
	LockHolders(ctx context.Context, name sqldb.TableName, need LockNeed) [][]string
}

// Types maps the source's types to those of the database, and says how their values are compared.
type Types interface {
	// DefineColumn returns the name and the type of a column, as CREATE TABLE has them.
	DefineColumn(t *replica.Table, c *replica.Column) string

	// KeyType returns the type of a column that becomes part of a key after it was created.
	KeyType(c replica.Column) string

	// CounterType returns the type for a column that a sequence fills in the full schema, or "" for its usual type.
	CounterType(t *table.Type) string

	// TypeLike returns a type for the values of a column that a user has created. See [Catalog.Collations].
	TypeLike(c *cells.Column, collations map[string]string) string

	// CheckType returns [tablescan.ErrAltered] if a column of a table has another type than the target has given it.
	CheckType(description *sqldb.Table, c replica.Column) error

	// RefusedJSON returns the JSON that a column would refuse. chosenType is the type that a user has asked for, or "".
	RefusedJSON(c *cells.Column, chosenType string) table.JSONLimits

	// StoresInstantsAsText reports whether a column of instants that the target has created holds texts.
	StoresInstantsAsText(c replica.Column) bool

	// OriginalForms returns the forms of originals that a column can store, see [replica.OriginalKeeper].
	OriginalForms(t *replica.Table, c replica.Column) tablestream.Forms

	// PreparedForms is OriginalForms for a prepared table, whose column must store them whichever type its user has chosen.
	PreparedForms(t *replica.Table, c replica.Column) tablestream.Forms

	// ComparesExactlyWith reports whether the database prints values as a source does, by [tablestream.Definition.Dialect].
	// ComparedForms then returns the forms in which a column is compared. stored has those that it stores.
	ComparesExactlyWith(source string) bool
	ComparedForms(t *replica.Table, c replica.Column, present *cells.Column, stored tablestream.Forms) tablestream.Forms

	// TraceIn returns what a release without originals may have left in a column that now stores them.
	TraceIn(t *replica.Table, c replica.Column, details *tablestream.ColumnDetails) Trace

	// AsText returns an expression for the text of another expression.
	AsText(expression string) string

	// CanLookUp reports whether a condition finds the source's values in a column. ValueList then returns what follows
	// IN, for a list of tuples whose columns have some types.
	CanLookUp(native string, t *table.Type) bool
	ValueList(tuples string, natives []string) string

	// InShards and InSpans return the conditions for the two parts of a scope. name is the quoted name of a column.
	InShards(name, list string) string
	InSpans(name string, c replica.Column, scope *replica.Scope) string

	// UsesIndexForSpans reports whether an index of a column with whole numbers serves the condition of InSpans.
	UsesIndexForSpans(c replica.Column) bool
}

// Catalog reads what the database says about its tables, beyond [sqldb.DB.Describe].
type Catalog interface {
	// CompleteDescription adds to any description how rows can be written. DescribeForRows and DescribeForScan add what
	// the encoding and the decoding of a replica's values depend on.
	CompleteDescription(ctx context.Context, tx *batches.Transaction, present *catalog.Table) error
	DescribeForRows(ctx context.Context, tx *batches.Transaction, t *replica.Table, present *catalog.Table) error
	DescribeForScan(ctx context.Context, t *replica.Table, present *catalog.Table) error

	// FindTables returns the name, the identity, and "true" for a partition, of each of some tables that exists. It may
	// return [errors.ErrUnsupported], and each table is then inspected alone.
	FindTables(ctx context.Context, namespace string, tables []string) ([][]string, error)

	// TablesNear returns the namespace and the name of each table that a user may have meant by a name.
	TablesNear(ctx context.Context, name replica.Name) ([][]string, error)

	// NamespacesWith returns the namespaces that have one of the target's own tables.
	NamespacesWith(ctx context.Context, table string) ([]string, error)

	// OneOf returns what follows a column in the condition that it has one of some texts, and the first arguments.
	OneOf(texts []string) (list string, args []any)

	// Collations returns the collations that a copy of a table's columns has to name, by the names of the columns.
	Collations(ctx context.Context, q sqldb.Querier, name sqldb.TableName) (map[string]string, error)

	// SelfUpdatingColumns returns the columns that the server sets whenever it updates their row.
	SelfUpdatingColumns(ctx context.Context, q sqldb.Querier, name sqldb.TableName) ([]string, error)

	// HasUniqueIndex reports whether a table has one besides its primary key.
	HasUniqueIndex(ctx context.Context, q sqldb.Querier, name sqldb.TableName) (bool, error)

	// HasUnlistedLinks reports whether a table has foreign keys that [catalog.Table.HasLinks] does not see.
	HasUnlistedLinks(ctx context.Context, q sqldb.Querier, t *replica.Table) (bool, error)

	// MayCascade reports whether deleting rows of a table could change other rows through a foreign key.
	MayCascade(ctx context.Context, q sqldb.Querier, t *replica.Table) (bool, error)

	// ReadParts returns a name for users and the definition of each index, constraint and other part of a table.
	ReadParts(ctx context.Context, name sqldb.TableName) ([][]string, error)

	// FindObstacles returns a clause for each reason why the way back can't write into an application's table.
	FindObstacles(ctx context.Context, tx *batches.Transaction, t *replica.Table) ([]string, error)
}

// Tables names, creates and alters replicas and the target's own tables.
type Tables interface {
	// AllowedName returns the most similar name that the database allows. Qualify says which parts such a name has.
	AllowedName(source replica.Name) replica.Name
	Qualify(name replica.Name) sqldb.TableName

	// StateColumns and CutoverColumns return what follows the name in the CREATE TABLE of the table of states, and of
	// the table that records copies. docs/internals/formats/replica-state.md describes both.
	StateColumns() string
	CutoverColumns() string

	// PrepareNamespaceOnce is called before steps that may create the same namespace at the same time.
	PrepareNamespaceOnce(ctx context.Context, name replica.Name) error

	// CanQueryStates reports false if a query of a table of states would abort the shared transaction of ctx.
	CanQueryStates(ctx context.Context, name replica.Name) (bool, error)

	// FoldedStateName returns the condition for a state whose name differs from the first parameter only in case, or ""
	// if the usual condition finds all states that belong to a table.
	FoldedStateName() string

	// ShareLock ends a SELECT whose rows must not change until the commit. ReplaceState ends an INSERT into the table of
	// states that replaces the state of a row with the same name.
	ShareLock() string
	ReplaceState() string

	// LockStates keeps other pipelines from adding a row to a table of states that is about to be dropped.
	LockStates(ctx context.Context, tx *batches.Transaction, quoted string) error

	// CreateTable returns the statements that create a table with its indexes. CreateForLargeLoad leaves out those that
	// [Loads.EnsureKey] and [Direct.IndexHashes] build faster afterwards.
	CreateTable(t *replica.Table) []string
	CreateForLargeLoad(t *replica.Table) []string

	// AllowsTablesWithoutKey reports whether the table of a copy can be created without its row numbers.
	AllowsTablesWithoutKey() bool

	// AllowingWidth runs statements that define a table. It returns [replica.ErrTooWide] if compact types may help.
	AllowingWidth(ctx context.Context, tx *batches.Transaction, t *replica.Table, run func() error) error

	// FreeName renames an index of another replica that has the name which a table needs.
	FreeName(ctx context.Context, tx *batches.Transaction, name replica.Name) error

	// AlterTable follows a schema change. defaults has the clause DEFAULT of each filled column, by the column's ID.
	AlterTable(ctx context.Context, tx *batches.Transaction, s *replica.Step, all []replica.Alteration, defaults map[string]string) error

	// AlterPrepared returns the statements that rename and add columns in a table that a user has prepared.
	AlterPrepared(t *replica.Table, renames []replica.Alteration, added []replica.Column) []string

	// FillColumn returns the statement that sets one column of all rows to a constant, and changes no other column.
	FillColumn(present *catalog.Table, c *cells.Column, constant string) string

	// RenameTable returns the statements that give a table another name, which may be in another namespace.
	RenameTable(from, to *replica.Table) []string

	// TruncateTable removes all rows, and must not set off a cascade.
	TruncateTable(ctx context.Context, tx *batches.Transaction, t *replica.Table) error

	// Analyzing returns the command that gathers statistics, and how many of some tables one statement should name.
	Analyzing(tables int) (command string, perStatement int)

	// CheckHandOver returns an error if DropOwnObjects would fail for a table. DropOwnObjects removes the columns with a
	// role from a table, and the tables that an interrupted step has left.
	CheckHandOver(ctx context.Context, t *replica.Table) error
	DropOwnObjects(ctx context.Context, t *replica.Table) error
}

// Loads writes rows: the ranges of bulk loads, and changes. No method is called for each row.
type Loads interface {
	// NewRangeWriter returns the fastest writer for the ranges of a load.
	NewRangeWriter(l *replica.Load) replica.RangeWriter

	// AllowsDirectLoad reports whether the writers of a load can fill a user's table itself, as far as only this database can
	// tell. The table must take the fastest way of writing, and must keep exactly the rows of the ranges that are committed.
	AllowsDirectLoad(ctx context.Context, name sqldb.TableName) (bool, error)

	// EnsureKey builds the key that [Tables.CreateForLargeLoad] has left out, unless the table has it.
	EnsureKey(ctx context.Context, t *replica.Table) error

	// IndexesInBackground reports whether [Direct.IndexHashes] lets others read the table, and write other tables.
	IndexesInBackground() bool

	// WriteRows writes one batch of a table's changes.
	WriteRows(ctx context.Context, tx *batches.Transaction, t *replica.Table, l *batches.Layout, b *replica.Batch) error

	// RunCalls is [replica.Grouper.RunGroup]. It may leave all calls undone. target does the work of a single call.
	RunCalls(ctx context.Context, calls []*replica.Call, target replica.Target) error

	// IsKeyTooLong reports whether a write has failed for the length of a key. WidenKey then makes room for any key.
	IsKeyTooLong(t *replica.Table, err error) bool
	WidenKey(ctx context.Context, t *replica.Table) error

	// InsertAll returns the beginning of an INSERT that also writes identity columns. A SELECT follows it.
	InsertAll(quoted, columns string) string

	// DropTemporary returns the statement that drops a temporary table if it exists, without a commit.
	DropTemporary(quoted string) string
}

// Swaps replaces the rows of a table by those of its staging table, and drops the staging table. Readers see the old
// rows or the new ones. No method may set off a cascade.
type Swaps interface {
	// SwapTable also gives the table the columns of its staging table. It keeps what users have added to the table.
	SwapTable(ctx context.Context, s *Swap) error

	// CanKeepOwnColumns reports whether SwapTable can keep the columns that a user has added, with their values.
	CanKeepOwnColumns() bool

	// SwapPrepared is for a table that a user has prepared, which has all columns already.
	SwapPrepared(ctx context.Context, s *Swap) error

	// SwapScope replaces only the rows in the scope of the step. It begins the transaction, and stores the state.
	SwapScope(ctx context.Context, s *Swap) error

	// DefineAhead runs the DDL of SwapPrepared that would commit a transaction which several tables share.
	DefineAhead(ctx context.Context, s *Swap) error

	// DropReplacedForeignKeys drops the foreign keys between a table and those that a copy has yet to swap.
	DropReplacedForeignKeys(ctx context.Context, s *Swap) error
}

// Upserts is for penstock copy into tables that exist: with --upsert, with --append, or to replace their rows.
type Upserts interface {
	// CreateStaging returns the statements that create the table for the rows to add. It needs no key.
	CreateStaging(staged *replica.Table) []string

	// JSONColumns returns the columns that only take JSON although their type does not say so.
	JSONColumns(ctx context.Context, present *sqldb.Table) ([]string, error)

	// KeepsTimeSpellings reports whether the timestamps for a column must stay as the source spells them.
	KeepsTimeSpellings(ctx context.Context, m *Matching, column int) bool

	// StagesCollations reports whether a staging table compares texts as the user's table does.
	StagesCollations() bool

	// ReadParents returns the namespace and the name of each table that has to get its rows before a table does.
	ReadParents(ctx context.Context, name sqldb.TableName) ([][]string, error)

	// SequenceWarnings returns a warning for each sequence that the staged rows pass without advancing it.
	SequenceWarnings(ctx context.Context, m *Matching) []string

	// PrepareForUpserts is like [Sessions.PrepareConnection], whose statements come first. The transaction must check
	// foreign keys, as late as they allow, and wait longer for the locks of the application.
	PrepareForUpserts(ctx context.Context, conn *sql.Conn) (first []string, err error)

	// UseTimeZone lets the defaults and triggers of a table see a time zone. It returns the statements that undo that.
	UseTimeZone(ctx context.Context, tx *batches.Transaction, m *Matching, zone sqldb.SessionZone) (undo []string, err error)

	// UpsertStaged updates the rows that have a staged key, and inserts the other staged rows.
	UpsertStaged(ctx context.Context, tx *batches.Transaction, m *Matching) (copies.AddedRows, error)

	// AddConstraints adds constraints to a staging table. They come from the table that it will replace.
	AddConstraints(ctx context.Context, tx *batches.Transaction, c Constraints) error

	// RetypeColumns changes a column of a staging table to its Native type if old has a column at the same index.
	RetypeColumns(ctx context.Context, tx *batches.Transaction, t *replica.Table, old []*cells.Column) (refusal, err error)

	// LosesOffset reports whether RetypeColumns would ignore the offset in the text of a time.
	LosesOffset(old *cells.Column, text []byte) bool
}

// FullSchema runs the DDL for the types, indexes and constraints that package ddl has designed.
type FullSchema interface {
	// SchemaServer returns what a design depends on. It is complete after [Sessions.ReadFeatures].
	SchemaServer() ddl.Server

	// IsSameKind reports whether a source's SQL needs no translation, by [tablestream.Structure.Dialect].
	IsSameKind(source string) bool

	// ReadFacts returns the kind, the partition, the name and the value of each [Fact] about a table. HasFactsOf
	// reports whether those tell if the table has an object of a kind.
	ReadFacts(ctx context.Context, q sqldb.Querier, name sqldb.TableName) ([][]string, error)
	HasFactsOf(kind ddl.Kind) bool

	// TakenNames returns at least those of some names for indexes and sequences that other tables keep t from using.
	TakenNames(ctx context.Context, t *replica.Table, names []string) ([]string, error)

	// These return nil if the database has no types of users, or no partitions that are tables of their own.
	UserTypes() UserTypes
	Partitions() Partitions

	// SecureRows turns row level security on for a table.
	SecureRows(ctx context.Context, tx *batches.Transaction, t *replica.Table) error

	// CheckQuick returns an error if the indexes of a table would hold up the other calls in [Loads.RunCalls].
	CheckQuick(ctx context.Context, t *replica.Table) error

	// Phases returns the groups in which objects are added, in their order. Each group is one change.
	Phases(objects []ddl.Object) []func(ddl.Object) bool

	// ApplyChange drops and adds objects. kept has the other objects that the table has got.
	ApplyChange(ctx context.Context, tx *batches.Transaction, t *replica.Table, present *Present, c ddl.Change, kept []ddl.Object) error

	// RedefinesColumns reports whether a statement that alters a column replaces all its attributes.
	RedefinesColumns() bool

	// KeepsType reports whether a column keeps its type although that of the source has changed. Its Native is the same.
	KeepsType(a replica.Alteration) bool

	// BlocksSwap and BlocksRelease report whether an object other than an index has to be dropped before its table is
	// swapped, and when the source has dropped the table.
	BlocksSwap(o ddl.Object) bool
	BlocksRelease(o ddl.Object) bool

	// MakeRoomFor changes the type or the partitions that have refused a row, and reports whether it could. It returns
	// [errors.ErrUnsupported] if objects of that kind should be dropped instead.
	MakeRoomFor(ctx context.Context, t *replica.Table, violated ddl.Kind, cause error) (bool, error)

	// ForeignKeys returns nil if foreign keys are part of their table, so that ApplyChange creates them.
	ForeignKeys() ForeignKeys

	// SetCounter sets the sequence or the counter of a column, if it has one.
	SetCounter(ctx context.Context, tx *batches.Transaction, t *replica.Table, c Counter) error

	// RestoreNames moves the copies of dropped tables away, and gives the indexes of the others the source's names.
	RestoreNames(ctx context.Context, tables replica.OwnTables) ([]tablescan.SchemaGap, error)

	// ListObjects returns the views, routines and other objects of the target by their keys, and what a request with
	// [dbobjects.OpSecure] could not do.
	ListObjects(ctx context.Context, r dbobjects.Request) (map[string]dbobjects.Object, []tablescan.SchemaGap, error)

	// ObjectSteps returns nil if the database can't get whole databases. list returns the pipeline's tables.
	ObjectSteps(list func() (replica.OwnTables, error)) ObjectSteps
}

// UserTypes keeps the extensions, enums, domains and composite types that tables share.
type UserTypes interface {
	// PrepareUserTypes creates the extensions and types of a design.
	PrepareUserTypes(ctx context.Context, t *replica.Table, design *ddl.Design, mode TypeMode) ([]Refusal, error)

	// FollowComposites alters the composite types that the staging table of a step needs.
	FollowComposites(ctx context.Context, s *replica.Step) error

	// DeclareType returns the designed type of a new table's column, or "" if the server lacks that type.
	DeclareType(ctx context.Context, tx *batches.Transaction, design *ddl.Design, i int, c replica.Column) (string, error)
}

// Partitions keeps the partitions of tables whose design has a PartitionKey.
type Partitions interface {
	CreatePartitioned(ctx context.Context, tx *batches.Transaction, t *replica.Table, design *ddl.Design) error

	// ArrangePartitions adds and drops partitions until a table matches its design. It calls unlink before it drops one.
	ArrangePartitions(ctx context.Context, t *replica.Table, design *ddl.Design, unlink func() error) (refusal, err error)

	// IsOwnPartition reports whether a name is that of a partition of one of the pipeline's replicas.
	IsOwnPartition(ctx context.Context, q sqldb.Querier, name replica.Name) (bool, error)
}

// ForeignKeys adds and drops the foreign keys of the full schema while both their tables exist.
type ForeignKeys interface {
	// AddForeignKey returns the statements that create a key, and those that then check the rows against it, if any.
	AddForeignKey(t *replica.Table, present *Present, key ddl.Object) (add, validate []string)
	DropForeignKeys(c ddl.Change) []string

	// ReadChildren returns the namespace and the name of each table with a foreign key to a table.
	ReadChildren(ctx context.Context, name replica.Name) ([][]string, error)

	// KeysInTheWay returns the parts of a change that need the foreign keys to their columns dropped first. It reports
	// whether that also holds for the foreign keys from those columns.
	KeysInTheWay(c ddl.Change) (blocked []ddl.Object, includesOwn bool)
}

// ObjectSteps copies the views, routines and other objects of a source of the same kind. Package dbobjects describes
// the steps, which have the names of its operations.
type ObjectSteps interface {
	Plan(ctx context.Context, d *dbobjects.Database) ([]tablescan.SchemaGap, error)
	Prepare(ctx context.Context, d *dbobjects.Database) (resyncs []string, err error)
	Rehearse(ctx context.Context, r dbobjects.Request) (dbobjects.Response, error)
	Restore(ctx context.Context) ([]tablescan.SchemaGap, error)
	Forget(ctx context.Context) error

	// CheckTables compares the tables of a target with schema: full with those of the source.
	CheckTables(ctx context.Context, r dbobjects.Request) (dbobjects.Response, error)

	// CopyLarge carries out the operations on large objects.
	CopyLarge(ctx context.Context, r dbobjects.Request) (dbobjects.Response, error)
}
