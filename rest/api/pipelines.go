package api

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// Pipeline is a pipeline file. It is the body of PUT /pipelines/{name}.
type Pipeline struct {
	Name          string                    `json:"name"`
	Source        PipelineSource            `json:"source"`
	Sources       map[string]PipelineSource `json:"sources,omitempty"`   // several servers, in the place of Source
	Tables        []TableRule               `json:"tables,omitempty"`    // none: all tables as they are
	Documents     map[string]Document       `json:"documents,omitempty"` // with them and without Tables, no other table is taken
	Targets       map[string]PipelineTarget `json:"targets"`
	SchemaChanges string                    `json:"schema_changes,omitempty"` // evolve, keep_columns or pause
	Topics        string                    `json:"topics,omitempty"`         // debezium: standard events are written too
	MaskSecret    string                    `json:"mask_secret,omitempty"`    // a reference to the key of the mask hash
	Verify        VerifySchedule            `json:"verify,omitzero"`
	Loads         LoadLimits                `json:"loads,omitzero"`

	// These hide columns in all tables, whichever rule a table follows.
	Exclude []string          `json:"exclude,omitempty"`
	Mask    map[string]string `json:"mask,omitempty"`

	// IsWayBack marks the pipeline that a cutover has started into the old database. Its source loads no table by itself.
	IsWayBack bool `json:"way_back,omitempty"`

	Models map[string]Model `json:"models,omitempty"` // for the vectors of rules and documents

	Queries map[string]Query `json:"queries,omitempty"` // with them and without Tables, no other table is taken

	Copy PipelineCopy `json:"copy,omitzero"` // only penstock copy sets it
}

// PipelineCopy makes a pipeline a step of penstock copy, whose source reads each table once.
type PipelineCopy struct {
	Step         string `json:"step"`                 // load, or finish to put the loaded tables in place
	IsConsistent bool   `json:"consistent,omitempty"` // the flag --consistent
	Replaces     bool   `json:"replace,omitempty"`    // the flag --replace

	SkipsSnapshot bool `json:"no_snapshot,omitempty"` // the flag --no-snapshot
}

// LoadLimits limit how hard the loads of a pipeline work its source.
type LoadLimits struct {
	Readers       int `json:"readers,omitempty"`         // ranges that are loaded at once; 0: 2 to 4 for each worker, by its cores
	RowsPerSecond int `json:"rows_per_second,omitempty"` // 0: there is no limit

	MaxRangeTime string `json:"max_range_time,omitempty"` // of a transaction that reads a table with scattered keys, such as 5m
}

// PipelineSource is the database that a pipeline reads.
type PipelineSource struct {
	URL             string            `json:"url"`
	ReplicaIdentity string            `json:"replica_identity,omitempty"`
	SSH             SSHTunnel         `json:"ssh,omitzero"`
	Auth            string            `json:"auth,omitempty"`   // password or aws-iam
	Config          map[string]string `json:"config,omitempty"` // settings of the connector

	// MaxRetainedWAL is a size such as 50GB. While the replication slot keeps more, changes are given up instead of pausing the source.
	MaxRetainedWAL string `json:"max_retained_wal,omitempty"`

	Changes      string `json:"changes,omitempty"`       // log or poll
	Every        string `json:"every,omitempty"`         // between two rounds of polling, such as 1m
	CompareEvery string `json:"compare_every,omitempty"` // between two comparisons of a table with a cursor

	// These are for topics.
	Connector       map[string]string `json:"connector,omitempty"` // a source connector that writes them, in the place of URL
	SchemaRegistry  string            `json:"schema_registry,omitempty"`
	DeadLetterTopic string            `json:"dead_letter_topic,omitempty"`

	// AllowsClearTopics accepts that the topics of the Connector have the values that the rules hide.
	AllowsClearTopics bool `json:"allow_clear_topics,omitempty"`
}

// SSHTunnel is the SSH server through which a source or a target is reached. The files are those of the workers.
type SSHTunnel struct {
	Host       string `json:"host"` // or host:port
	User       string `json:"user"`
	KeyFile    string `json:"key_file,omitempty"`
	KnownHosts string `json:"known_hosts,omitempty"` // empty: ~/.ssh/known_hosts
}

// TableRule says which tables a pipeline takes, and how. The first rule that matches a table counts.
type TableRule struct {
	Match   string            `json:"match"`
	To      string            `json:"to,omitempty"`
	Where   string            `json:"where,omitempty"`
	Exclude []string          `json:"exclude,omitempty"`
	Mask    map[string]string `json:"mask,omitempty"`
	Add     map[string]string `json:"add,omitempty"`
	Key     []string          `json:"key,omitempty"`

	Allow      []string `json:"allow,omitempty"`       // columns that are sent although they would wait for an approval
	NewColumns string   `json:"new_columns,omitempty"` // wait or allow
	OnError    string   `json:"on_error,omitempty"`    // stop or set_null

	Columns []string              `json:"columns,omitempty"` // none: all
	Rename  map[string]string     `json:"rename,omitempty"`  // new names, by those in the source
	Extract map[string]Extraction `json:"extract,omitempty"` // by the names of new columns

	Mapping       map[string]map[string]string `json:"mapping,omitempty"` // settings of a search index, by column
	IndexSettings map[string]string            `json:"index_settings,omitempty"`

	Vectors map[string]VectorRule `json:"vectors,omitempty"` // embeddings, by the names of new columns

	Cursor  string `json:"cursor,omitempty"`  // the column by which polling finds changed rows
	Overlap string `json:"overlap,omitempty"` // a time, or a number

	PartitionBy []string `json:"partition_by,omitempty"` // such as month(created_at)
	SortBy      []string `json:"sort_by,omitempty"`      // columns
	Freshness   string   `json:"freshness,omitempty"`    // how often a lake commits its tables, such as 15m
}

// Extraction makes a column from a field in JSON.
type Extraction struct {
	From string `json:"from"` // the column with the JSON
	Path string `json:"path"` // such as address.city
	Type string `json:"type"`
}

// PipelineTarget is a system in which a pipeline keeps replicas.
type PipelineTarget struct {
	URL    string            `json:"url"`
	Mode   string            `json:"mode,omitempty"`   // mirror, soft_delete or history
	Tables []string          `json:"tables,omitempty"` // patterns; none: all
	Adopt  []string          `json:"adopt,omitempty"`  // patterns of the existing tables that it may replace
	Tasks  int               `json:"tasks,omitempty"`
	SSH    SSHTunnel         `json:"ssh,omitzero"`
	Auth   string            `json:"auth,omitempty"`   // password or aws-iam
	Config map[string]string `json:"config,omitempty"` // settings of the connector

	Schema      string `json:"schema,omitempty"`      // rows, full or database
	Consistency string `json:"consistency,omitempty"` // table or transactional
	Freshness   string `json:"freshness,omitempty"`   // how often a lake commits: auto, or a time such as 1m
	Resyncs     string `json:"resyncs,omitempty"`     // compare or load

	Names string     `json:"names,omitempty"` // snake_case or lower
	Types []TypeRule `json:"types,omitempty"` // the first one that matches a column counts

	HasSyncedAt bool `json:"synced_at,omitempty"` // its tables get the column _synced_at

	Keep string `json:"keep,omitempty"` // for how long deleted rows and replaced versions stay, such as 90d; empty: for ever

	// PastValues is erase or keep. It decides on the clear values that a table keeps of a column which a rule now hides. Without
	// it, such a table pauses.
	PastValues string `json:"past_values,omitempty"`

	// AllowsReplaced lets a table that can't get the column _originals replace the values that it can't hold. Without it, such a
	// table stops.
	AllowsReplaced bool `json:"allow_replaced,omitempty"`

	// These are for a target of change events.
	Connector      map[string]string `json:"connector,omitempty"`       // the configuration of a sink, in the place of URL
	Topic          string            `json:"topic,omitempty"`           // such as shop.{table}
	Format         string            `json:"format,omitempty"`          // debezium or row
	Encoding       string            `json:"encoding,omitempty"`        // json, plain_json, avro or protobuf
	SchemaRegistry string            `json:"schema_registry,omitempty"` // a URL; empty: the worker's own
	HasOldValues   bool              `json:"old_values,omitempty"`
	InitialLoad    *bool             `json:"initial_load,omitempty"` // nil: true
	Secret         string            `json:"secret,omitempty"`       // signs the requests to a webhook
}

// TypeRule chooses the type of some columns in a target.
type TypeRule struct {
	From   string `json:"from,omitempty"`   // a type in the source
	Column string `json:"column,omitempty"` // a pattern such as *.token
	To     string `json:"to"`
	Zone   string `json:"zone,omitempty"` // of the times that have none; empty: UTC
}

// PipelineResult is the answer to a call that changes a pipeline.
type PipelineResult struct {
	Name     string   `json:"name"`
	Result   string   `json:"result"` // such as created, updated or unchanged
	Warnings []string `json:"warnings,omitempty"`
}

// The states of a table in a target. A pipeline has one of them too, or PipelineDeleting or PipelineCutOver.
const (
	TableLoading   = "loading"
	TableStreaming = "streaming"
	TableResyncing = "resyncing"
	TablePaused    = "paused"
	TableFailed    = "failed"
	TableDropped   = "dropped"

	PipelineDeleting = "deleting"
)

// CodeLoadsInBlocks is the code of the condition about a pipeline whose changes wait while a table is loaded.
const CodeLoadsInBlocks = "loads-in-blocks"

// PipelineProblemPrefix begins each warning of GET /health that is a problem of a pipeline. The pipeline's name follows.
const PipelineProblemPrefix = "pipeline "

// MaxHealthyLag is the lag above which a streaming table is a problem, beyond its intervals of polling and of commits. The alert
// PenstockPipelineBehind has the same limit.
const MaxHealthyLag = 5 * time.Minute

// PipelineStatus is the answer to GET /pipelines/{name}/status. In the answer to GET /pipelines it has no Tables.
type PipelineStatus struct {
	Name     string `json:"name"`
	State    string `json:"state"`            // the worst of its connectors and tables
	IsPaused bool   `json:"paused,omitempty"` // by a user

	Source  PipelineConnector   `json:"source"`
	Targets []PipelineConnector `json:"targets"` // sorted by name

	// Sources has each of several servers, sorted by name. Source then sums them up.
	Sources []PipelineConnector `json:"sources,omitempty"`

	Counts    map[string]int `json:"counts"` // of the tables of all targets, by state
	LagMillis int64          `json:"lag_ms"` // the highest of a table

	StartingTables int `json:"starting_tables,omitempty"` // of those that count as loading; see [TableState.IsStarting]

	PollMillis int64 `json:"poll_ms,omitempty"` // between two rounds of polling; so much lag is normal

	// Problems says what keeps the pipeline from following its source. A load is no problem, and neither is a pause by a user.
	Problems []string `json:"problems,omitempty"`

	Backlog PipelineBacklog `json:"backlog,omitzero"`

	Tables    []PipelineTable    `json:"tables,omitempty"` // sorted by name
	Resources []PipelineResource `json:"resources,omitempty"`
}

// AllSources returns the status of each server, also if there is only one.
func (s PipelineStatus) AllSources() []PipelineConnector {
	if len(s.Sources) == 0 {
		return []PipelineConnector{s.Source}
	}
	return slices.Clip(s.Sources)
}

// PipelineBacklog says for how long changes can go on waiting for the targets of a pipeline. On the bundled broker, all pipelines share a
// budget of bytes. On a Kafka cluster, the retention of the topics is the budget.
type PipelineBacklog struct {
	Bytes           int64 `json:"bytes,omitempty"`        // of this pipeline's waiting changes, on the bundled broker
	BudgetBytes     int64 `json:"budget_bytes,omitempty"` // on the bundled broker
	RetentionMillis int64 `json:"retention_ms,omitempty"` // on a Kafka cluster

	UsedRatio  float64 `json:"used_ratio"`        // of the budget, by all pipelines that share it
	LeftMillis int64   `json:"left_ms,omitempty"` // until it is used up at the present rate; 0: the backlog does not grow
}

// PipelineConnector is the status of the source or of a target.
type PipelineConnector struct {
	Name      string `json:"name"` // of the target or the server, or "source"
	Connector string `json:"connector"`
	URL       string `json:"url"` // without secrets
	State     State  `json:"state"`
	Mode      string `json:"mode,omitempty"` // of a target; empty: mirror

	HasListed     bool   `json:"listed"`                // it has reported its tables, with its present configuration
	Problem       string `json:"problem,omitempty"`     // why it has failed, or what it waits for
	IsUnreachable bool   `json:"unreachable,omitempty"` // it waits for its server
	IsStalled     bool   `json:"stalled,omitempty"`     // the source has long waited for the broker, or another part of Penstock

	// LagMillis is the highest lag of a target's tables, or how long changes may have waited in the source's log.
	LagMillis          int64 `json:"lag_ms"`
	StreamingLagMillis int64 `json:"streaming_lag_ms,omitempty"` // of a target, without the tables in other states

	// These count the tables of a target. See [TableInTarget.IsTroubled] and [TableState.HasFailed].
	TroubledTables int `json:"troubled_tables,omitempty"`
	FailedTables   int `json:"failed_tables,omitempty"` // of TroubledTables

	// These are for the source.
	UnreadBytes   int64 `json:"unread_bytes,omitempty"`   // of its log
	RetainedBytes int64 `json:"retained_bytes,omitempty"` // of its log, which it keeps for the pipeline's replication slot

	Traffic StoreTraffic `json:"traffic,omitzero"` // of a target in an object store

	// Follower is the connector that delivers the queued events of a target. Conditions includes its conditions.
	Follower string `json:"follower,omitempty"`

	Conditions []ConditionGroup `json:"conditions,omitempty"`
}

// StoreTraffic has the requests that the tasks of a target have sent to an object store since they started.
type StoreTraffic struct {
	Writes          int64 `json:"writes"` // includes listings, which have the same price
	Reads           int64 `json:"reads"`
	Deletes         int64 `json:"deletes"`
	BytesWritten    int64 `json:"bytes_written"`
	BytesRead       int64 `json:"bytes_read"`
	WritesPerMinute int64 `json:"writes_per_minute"` // over the last ten minutes; 0 in the first minute
}

// TableFiles describes the files of a table in a lake.
type TableFiles struct {
	DataFiles    int64   `json:"data_files"`
	DeleteFiles  int64   `json:"delete_files"`
	DeletedRatio float64 `json:"deleted_ratio"`              // of the rows in the data files, which a query has to skip
	MaintainedAt int64   `json:"maintained_at_ms,omitempty"` // when table maintenance last ended; 0: unknown
}

// SourceTitle returns what a sentence calls the source, or one of several servers.
func (c PipelineConnector) SourceTitle() string {
	if c.Name == "" || c.Name == "source" {
		return "the source"
	}
	return "server " + c.Name
}

// IsDown reports whether the connector has failed, or can't reach its server or the broker.
func (c PipelineConnector) IsDown() bool { return c.State == Failed || c.IsUnreachable || c.IsStalled }

// PipelineTable is the status of a table.
type PipelineTable struct {
	Name    string                `json:"name"`
	Topic   string                `json:"topic"`
	Source  *TableState           `json:"source,omitempty"` // nil: the source does not list it
	Targets map[string]TableState `json:"targets"`          // those that keep it

	// With several servers, the part of each counts as a table, and has a name such as shop.orders@eu.
	Server string `json:"server,omitempty"`

	WaitingColumns     []WaitingColumn `json:"waiting_columns,omitempty"`      // the first ones, if there are very many
	MoreWaitingColumns int             `json:"more_waiting_columns,omitempty"` // the number of the others
}

// TableState is the status of a table in the source or in one target.
type TableState struct {
	State string `json:"state"`
	Cause string `json:"cause,omitempty"`
	Table string `json:"table,omitempty"` // its name there; empty: it was not reported yet

	// IsStarting says that the target has not reported the table yet, as just after a restart, and that no first load of it is
	// under way. State is loading then, since released clients know no other state for which they have to wait.
	IsStarting bool `json:"starting,omitempty"`

	// Failure is why a table that is loading or resyncing has failed before. It counts as a problem until it streams again.
	Failure string `json:"failure,omitempty"`

	Rows         int64 `json:"rows"` // of the present or the last load
	ExpectedRows int64 `json:"expected_rows,omitempty"`
	LagMillis    int64 `json:"lag_ms"` // the age of the oldest change that the target lacks; 0: there is none

	// WaitingDocuments estimates how many joined documents wait to be rewritten, since a row that they embed has changed.
	WaitingDocuments int64 `json:"waiting_documents,omitempty"`

	// CommitIntervalMillis is how long a lake lets a change wait for its commit. So much lag is normal.
	CommitIntervalMillis int64 `json:"commit_interval_ms,omitempty"`

	Files *TableFiles `json:"files,omitempty"` // nil unless a lake has reported them

	// These are set during a load in ranges.
	Ranges         int64 `json:"ranges,omitempty"` // that are written
	ExpectedRanges int64 `json:"expected_ranges,omitempty"`
	IsWaiting      bool  `json:"waiting,omitempty"` // Cause says for what

	// IsCompared says that a resync compares the table with its source, and only writes the rows that differ. Rows then counts
	// those that were compared. WhyLoaded says why a resync is a load instead, unless Cause does.
	IsCompared bool   `json:"compared,omitempty"`
	WhyLoaded  string `json:"why_loaded,omitempty"`

	// LeftOutRows counts the rows that a search index has refused, and the joined documents that are too large.
	// AwaitsRows says that some of the refused rows have changed since, and are being read from the source again.
	LeftOutRows int64 `json:"left_out_rows,omitempty"`
	AwaitsRows  bool  `json:"awaits_rows,omitempty"`

	Barrier       int64 `json:"barrier,omitempty"`
	NeedsApproval bool  `json:"needs_approval,omitempty"` // of a schema change, or of the rules of a backup

	// Retry is RetryDue or RetryNone for a failed or paused table, or empty if its connector does not say.
	Retry          string `json:"retry,omitempty"`
	FailedAttempts int64  `json:"failed_attempts,omitempty"` // in a row, while a retry is due

	// These are for a table that has failed or is paused in a target.
	VisibleRows string `json:"visible_rows,omitempty"` // RowsComplete or RowsIncomplete; empty if its connector does not say
	Remedy      string `json:"remedy,omitempty"`       // the request that can help, such as TableRemedyResume; empty if none can

	Verified *LastVerified `json:"verified,omitempty"` // in a target; nil: it never was
}

// HasFailed reports whether the table has failed, and has not streamed since.
func (t TableState) HasFailed() bool { return t.State == TableFailed || t.Failure != "" }

// IsWrong reports whether the table streams, although verify has found it different from its source and not equal since.
func (t TableState) IsWrong() bool {
	return t.Verified != nil && t.Verified.IsWrong && t.State == TableStreaming
}

// IsBeingLoaded reports whether the table is loading or resyncing.
func (t TableState) IsBeingLoaded() bool {
	return t.State == TableLoading && !t.IsStarting || t.State == TableResyncing
}

// These are the values of [TableState.VisibleRows], which says what the readers of the target see.
const (
	RowsComplete   = "complete"   // the old rows, without the changes since the table has halted
	RowsIncomplete = "incomplete" // some rows or none, since its load has not ended
)

// These are the values of [TableState.Remedy].
const (
	TableRemedyResume      = "resume" // which also approves a schema change
	TableRemedyResync      = "resync"
	TableRemedySkipWaiting = "skip_waiting" // a resync with [PipelineRequest.SkipsWaiting]
)

// These are the values of [TableState.Retry].
const (
	RetryDue  = "due"  // the table is tried again after a backoff
	RetryNone = "none" // it waits for a user's command
)

// PipelineResource is something that a pipeline keeps in its source until it is deleted, such as a replication slot.
type PipelineResource struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

// PipelineRequest is the body of the calls that resume a pipeline, resync it or approve its columns. It may be left out.
type PipelineRequest struct {
	Tables  []string `json:"tables,omitempty"`  // names or patterns; none: all
	Targets []string `json:"targets,omitempty"` // none: all

	// Columns names the waiting columns that an approval is for, as the source does.
	Columns []string `json:"columns,omitempty"`

	// AcceptsReplacedSource resumes a source that looks restored or replaced. All tables are then resynced.
	AcceptsReplacedSource bool `json:"accept_replaced_source,omitempty"`

	// AcceptsRestoredRules resumes a pipeline that comes from a backup, although no file was applied since.
	AcceptsRestoredRules bool `json:"accept_restored_rules,omitempty"`

	// Adopts makes a resume do nothing but let the targets take back the tables that another pipeline has adopted from them.
	Adopts bool `json:"adopt,omitempty"`

	// SkipsWaiting makes a resync give up the changes that wait for its tables, which leaves a gap in a history. Without Tables, it
	// only applies to the tables that are paused or have failed.
	SkipsWaiting bool `json:"skip_waiting,omitempty"`

	// Compares makes a resync compare its tables where that is possible, and only write the rows that differ.
	Compares bool `json:"compare,omitempty"`

	// IsForced deletes a pipeline even if the secrets of its source can't be read. It is the query parameter force.
	IsForced bool `json:"-"`
}

// BarrierInfo is the answer to POST /pipelines/{name}/barrier. A table that is streaming with this barrier or a later one has
// all that was committed in the source before the call.
type BarrierInfo struct {
	Barrier int64 `json:"barrier"`
}

func pipelinePath(name string) string { return "/pipelines/" + url.PathEscape(name) }

// Pipelines returns the statuses of all pipelines, without their tables.
func (c *Client) Pipelines(ctx context.Context) ([]PipelineStatus, error) {
	return call[[]PipelineStatus](ctx, c, http.MethodGet, "/pipelines", nil)
}

// Pipeline returns the file of a pipeline, with masks in place of its secrets.
func (c *Client) Pipeline(ctx context.Context, name string) (Pipeline, error) {
	return call[Pipeline](ctx, c, http.MethodGet, pipelinePath(name), nil)
}

// ApplyPipeline creates or changes a pipeline.
func (c *Client) ApplyPipeline(ctx context.Context, p Pipeline) (PipelineResult, error) {
	return call[PipelineResult](ctx, c, http.MethodPut, pipelinePath(p.Name), p)
}

// PipelineStatus returns the status of a pipeline.
func (c *Client) PipelineStatus(ctx context.Context, name string) (PipelineStatus, error) {
	return call[PipelineStatus](ctx, c, http.MethodGet, pipelinePath(name)+"/status", nil)
}

// PausePipeline pauses the connectors of a pipeline.
func (c *Client) PausePipeline(ctx context.Context, name string) (PipelineResult, error) {
	return call[PipelineResult](ctx, c, http.MethodPost, pipelinePath(name)+"/pause", nil)
}

// ResumePipeline resumes a pipeline and its paused tables.
func (c *Client) ResumePipeline(ctx context.Context, name string, request PipelineRequest) (PipelineResult, error) {
	return call[PipelineResult](ctx, c, http.MethodPost, pipelinePath(name)+"/resume", request)
}

// ResyncPipeline has tables loaded again. It does not wait for that.
func (c *Client) ResyncPipeline(ctx context.Context, name string, request PipelineRequest) (PipelineResult, error) {
	return call[PipelineResult](ctx, c, http.MethodPost, pipelinePath(name)+"/resync", request)
}

// SendBarrier sends a barrier through all tables of a pipeline.
func (c *Client) SendBarrier(ctx context.Context, name string) (BarrierInfo, error) {
	return call[BarrierInfo](ctx, c, http.MethodPost, pipelinePath(name)+"/barrier", nil)
}

// DeletePipeline deletes a pipeline with its connectors, offsets and topics. The tables of its targets stay.
func (c *Client) DeletePipeline(ctx context.Context, name string, request PipelineRequest) (PipelineResult, error) {
	path := pipelinePath(name)
	if request.IsForced {
		path += "?force=true"
	}
	return call[PipelineResult](ctx, c, http.MethodDelete, path, nil)
}
