package replica

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The modes.
const (
	Mirror     = "mirror"
	SoftDelete = "soft_delete"
	History    = "history"
)

// What happens at a schema change.
const (
	Evolve      = "evolve"
	KeepColumns = "keep_columns"
	Pause       = "pause"
)

// Config has the settings of a sink that keeps replicas.
type Config struct {
	IsEnabled      bool     `connect:"replica.enabled,default=false,group=Replica,importance=low,affects=rows" doc:"Whether the topics are table streams, and the target has a replica of each table. Pipelines set it."`
	Owner          string   `connect:"replica.owner,default=,group=Replica,importance=low" doc:"Marks the tables that this connector may alter and empty. Each connector that writes into a target needs its own."`
	TargetName     string   `connect:"replica.target,default=,group=Replica,importance=low" doc:"Name by which loads are addressed to this connector."`
	Mode           string   `connect:"replica.mode,default=mirror,one_of=mirror|soft_delete|history,group=Replica,importance=low" doc:"Whether a table has the source's rows, also its deleted rows, or all its changes."`
	SchemaChanges  string   `connect:"replica.schema.changes,default=evolve,one_of=evolve|keep_columns|pause,group=Replica,importance=low" doc:"Whether tables follow schema changes, also keep dropped columns, or wait for approval."`
	HasSyncedAt    bool     `connect:"replica.synced.at,default=false,group=Replica,importance=low" doc:"Whether tables get the column _synced_at."`
	Names          string   `connect:"replica.names,default=source,one_of=source|snake_case|lower,group=Replica,importance=low" doc:"How tables and columns are spelled."`
	Tables         []string `connect:"replica.tables,default=,group=Replica,importance=low" doc:"Patterns of the tables to keep, with * and ?; default: all."`
	Adopted        []string `connect:"replica.adopt,default=,group=Replica,importance=low" doc:"Patterns of the tables that may replace one which this connector has not created."`
	Claim          string   `connect:"replica.claim,default=,group=Replica,importance=low" doc:"Decides between two pipelines that want the same tables. Pipelines set it."`
	Predecessors   []string `connect:"replica.predecessors,default=,internal" doc:"Former values of replica.owner, whose tables this connector takes over. Pipelines set it."`
	Approved       []string `connect:"replica.approved,default=,group=Replica,importance=low" doc:"Schema changes that are approved, as the status of a paused table names them."`
	Skipped        string   `connect:"replica.skipped,default=,group=Replica,importance=low" doc:"JSON object with the records that a user has given up, by topic. Pipelines set it."`
	Hiding         string   `connect:"replica.hiding,default=,group=Replica,importance=low" doc:"JSON object with the columns that the rules hide, which older records may still have. Pipelines set it."`
	PastValues     string   `connect:"replica.past.values,default=,suggest=erase|keep,group=Replica,importance=low" doc:"Whether the clear values that a table keeps of a hidden column are erased or kept; default: the table pauses."`
	AllowsReplaced bool     `connect:"replica.allow.replaced,default=false,group=Replica,importance=low" doc:"Whether a table that can't get the column _originals replaces the values that it can't hold; default: the table stops."`
	Servers        []string `connect:"replica.servers,default=,group=Replica,importance=low" doc:"Names of the sources whose tables are merged. Pipelines set it."`
	LeavesOutRows  bool     `connect:"replica.leave.out.rows,default=false,group=Replica,importance=low" doc:"Whether a mirror leaves out the rows that a search index refuses. Pipelines set it."`
	Copy           string   `connect:"replica.copy,default=,group=Replica,importance=low" doc:"The step of a one-off copy: load or finish. Only penstock copy sets it."`

	Secret connectapi.Password `connect:"replica.secret,default=,group=Replica,importance=low" doc:"Key of the mask hash."`

	WritesPerMinute int32  `connect:"replica.writes.per.minute,default=0,min=0,group=Replica,importance=low" doc:"Paid writes to an object store that each task aims at, by committing less often; 0: no limit. Pipelines set it."`
	FreshnessRules  string `connect:"replica.freshness.rules,default=,group=Replica,importance=low" doc:"JSON array with the commit intervals of single tables. Pipelines set it."`

	casts []tablestream.TypeRule // see UseTypes
}
