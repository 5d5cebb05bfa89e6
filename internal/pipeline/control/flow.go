package control

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/runtime"
)

// Flow is what a source and its sinks report at one moment.
type Flow struct {
	Prefix  string // of the topics
	Source  Side
	Targets []Side // sorted by name

	Config           string // changes with the configuration of any of its connectors
	MaxRetainedBytes int64  // of WAL, beyond which the source is not paused for a target; 0: there is no limit

	HasServers   bool // its pipeline has several, see servers.go
	ReadsTopics  bool // no resync can be counted on, so no change is given up
	HasConnector bool // the topics are those of its own source connector
	RunsOnce     bool // it stops when all targets have caught up
}

// Side is the source or a target.
type Side struct {
	Name      string // of a target, by which loads are addressed
	Connector string
	Patterns  []string // of the tables that a target keeps; none: all
	Mode      string   // of a target; empty: mirror

	IsTransactional bool // a target keeps transactions whole, and so it reads the source's commits

	IsRunning     bool                              // a task of it runs
	IsPaused      bool                              // a user has paused or stopped it
	IsUnreachable bool                              // a task of it waits for its server
	Failure       string                            // why a task of it does not run
	Tables        map[string]connectapi.TableStatus // by topic, and never changed; nil: no task has listed any

	Traffic runtime.TrafficReport // of all tasks of a target

	// These are for the source.
	Log        runtime.LogReport
	ReportedAt time.Time
}

// KeepsPastRows reports whether a target has rows that no resync can bring back.
func (s Side) KeepsPastRows() bool { return keepsPastRows(s.Mode) }

func keepsPastRows(mode string) bool { return mode != "" && mode != "mirror" }

// AllTables returns the tables that the source or a target reports, by their topics.
func (f Flow) AllTables() map[string]connectapi.TableStatus {
	all := make(map[string]connectapi.TableStatus, len(f.Source.Tables))
	for _, target := range f.Targets {
		maps.Copy(all, target.Tables)
	}
	maps.Copy(all, f.Source.Tables)
	return all
}

// WithFormerNames returns a flow whose source also lists, as dropped, the tables that have halted in a target under a name that
// the source has forgotten. Their changes wait in the topic of that name.
func (f Flow) WithFormerNames() Flow {
	tables := map[string]connectapi.TableStatus{}
	for _, target := range f.Targets {
		for topic, table := range target.Tables {
			if isHalted(table) {
				tables[topic] = connectapi.TableStatus{Topic: topic, Table: table.Table, State: connectapi.TableDropped}
			}
		}
	}

	maps.Copy(tables, f.Source.Tables)
	f.Source.Tables = tables
	return f
}

// HasSameStates reports whether two observations differ at most in what the source says of its log, and in traffic. That takes no
// time for each table unless a task has reported in between.
func (f Flow) HasSameStates(other Flow) bool {
	if !f.Source.hasSameStates(other.Source) || !slices.EqualFunc(f.Targets, other.Targets, Side.hasSameStates) {
		return false
	}
	f.Source, f.Targets, other.Source, other.Targets = Side{}, nil, Side{}, nil
	return reflect.DeepEqual(f, other)
}

func (s Side) hasSameStates(other Side) bool {
	isSameMap := reflect.ValueOf(s.Tables).Pointer() == reflect.ValueOf(other.Tables).Pointer()
	if !isSameMap && (s.Tables == nil || other.Tables == nil || !maps.Equal(s.Tables, other.Tables)) {
		return false
	}
	s.Tables, other.Tables, s.Log, s.ReportedAt = nil, nil, other.Log, other.ReportedAt
	s.Traffic = other.Traffic
	return reflect.DeepEqual(s, other)
}

// CommitsTopic returns the topic that tells transactional targets where transactions end.
func (f Flow) CommitsTopic() string { return f.Prefix + streamformat.CommitsTopicSuffix }

// Key names a table in a target.
type Key struct{ Target, Topic string }

// Keeps reports whether a target keeps a table that the source lists.
func (f Flow) Keeps(target Side, table connectapi.TableStatus) bool {
	if _, isReported := target.Tables[table.Topic]; isReported || len(target.Patterns) == 0 {
		return true
	}
	return keeps(target.Patterns, f.NameOf(table))
}

// keeps reports whether a target with some patterns takes a table.
func keeps(patterns []string, name tablestream.Name) bool {
	matches := func(pattern string) bool { return tablestream.Matches(pattern, name) }
	return len(patterns) == 0 || slices.ContainsFunc(patterns, matches)
}

// NameOf returns the name that a table has in the stream. Its status has it as one text, in which either part may have dots, and
// its topic tells where they are joined.
func (f Flow) NameOf(table connectapi.TableStatus) tablestream.Name {
	if f.HasServers {
		server, rest := streamspec.CutServer(table.Topic)
		f.Prefix = strings.TrimSuffix(table.Topic, "."+rest)
		table.Table = strings.TrimSuffix(table.Table, streamspec.PartName("", server))
	}

	for i, c := range table.Table {
		if c != '.' {
			continue
		}
		name := tablestream.Name{Namespace: table.Table[:i], Table: table.Table[i+1:]}
		if streamformat.TopicOf(f.Prefix, name) == table.Topic {
			return name
		}
	}
	if name := (tablestream.Name{Table: table.Table}); streamformat.TopicOf(f.Prefix, name) == table.Topic {
		return name
	}

	namespace, rest, _ := strings.Cut(strings.TrimPrefix(table.Topic, f.Prefix+".table."), ".")
	own, _, _ := strings.Cut(rest, ".")
	return tablestream.Name{Namespace: namespace, Table: own}
}

// isHalted reports whether a table gets no records until something else happens.
func isHalted(table connectapi.TableStatus) bool {
	return table.State == connectapi.TablePaused || table.State == connectapi.TableFailed
}
