package control

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// A pipeline with several servers has a source connector for each. Each of those forms a flow of its own with the same
// sinks, so the decisions of this package are made for one server at a time. The sinks merge the tables.

// databaseKey is the setting of a source whose tables are all in the namespace that its URL names.
const databaseKey = "replica.database"

// ServerPrefix is like [Prefix] for the topics of one server.
func ServerPrefix(name, id, server string) string {
	return strings.TrimSuffix(Prefix(name, id)+"."+server, ".")
}

// ServerID returns the id from which a source derives its replication slot or its server id. Two sources may be databases
// of one server, so each needs its own.
func ServerID(id, server string) string { return SiteOf(id, server) }

// NamespaceOf returns the namespace for the tables of servers whose URLs name one. Such databases are often numbered, as
// in shop_1 and shop_2, and their tables must still be merged. It stays when servers are added or removed.
func NamespaceOf(file api.Pipeline, stored map[string]map[string]string) string {
	if !pipelinefile.HasServers(file) {
		return ""
	}
	for _, config := range stored {
		if namespace := config[streamspec.NamespaceKey]; namespace != "" {
			return namespace
		}
	}

	var databases []string
	for _, source := range file.Sources {
		if url, err := pipelinefile.ParseURL(source.URL); err == nil && url.Database() != "" {
			databases = append(databases, url.Database())
		}
	}
	if len(slices.Compact(databases)) == 1 {
		return databases[0]
	}
	return file.Name
}

// addServer makes a source one of several servers.
func (in Input) addServer(config map[string]string, server string) {
	config[streamspec.ServerKey] = server
	if config[databaseKey] != "" {
		chosen := in.File.Sources[server].Config[streamspec.NamespaceKey] // by --target-schema
		if config[streamspec.NamespaceKey] = in.Namespace; chosen != "" && in.IsCopy() {
			config[streamspec.NamespaceKey] = chosen
		}
	}
}

// addServers has a sink merge the tables of several servers.
func (in Input) addServers(config map[string]string) {
	config[streamspec.ServersKey], config["tasks.max"] = strings.Join(pipelinefile.Servers(in.File), ","), "1"
	config["topics.regex"] = streamformat.TopicPatternOfServers(Prefix(in.File.Name, in.ID))
}

// withNamespace lets the rules of a hiding also find the streams whose tables have got another namespace.
func withNamespace(rules []streamspec.Rule, namespace string) []streamspec.Rule {
	for i, r := range rules {
		if _, table, isQualified := strings.Cut(r.Match, "."); isQualified && r.To == "" && namespace != "" {
			rules[i].To = namespace + "." + table
		}
	}
	return rules
}

// checkChangeOfServers is the part of [CheckChange] that is about the key sources.
func checkChangeOfServers(before, after api.Pipeline) error {
	if before.Name != "" && pipelinefile.HasServers(before) != pipelinefile.HasServers(after) {
		return errors.New("a pipeline can't change between source and sources, since its tables get another key. Delete the " +
			"pipeline, and let a new one adopt its tables")
	}

	for _, server := range pipelinefile.Servers(after) {
		if former := pipelinefile.FindServer(before, after.Sources[server]); former != "" && former != server {
			return fmt.Errorf("sources: %s can't be renamed to %s, since the targets would keep its rows, and get them again. "+
				"Keep the name", former, server)
		}
	}
	return nil
}

// CheckDatabases returns an error if two servers have reported the same identity. It has their plans by their names.
func CheckDatabases(plans map[string]*plans.SourcePlan) error {
	readers := map[string]string{}
	for _, server := range slices.Sorted(maps.Keys(plans)) {
		for _, identity := range plans[server].Databases {
			if readers[identity] = cmp.Or(readers[identity], server); readers[identity] != server {
				return pipelinefile.ErrSameDatabase(readers[identity], server)
			}
		}
	}
	return nil
}

// JoinPlans returns the plans of a pipeline's servers as one, or nil if there is none.
func JoinPlans(file api.Pipeline, byServer map[string]*plans.SourcePlan) *plans.SourcePlan {
	if !pipelinefile.HasServers(file) || len(byServer) == 0 {
		return byServer[""]
	}

	all := &plans.SourcePlan{}
	for _, server := range slices.Sorted(maps.Keys(byServer)) {
		plan := byServer[server]
		if all.Tables = append(all.Tables, plan.Tables...); pipelinefile.KindOf(file).IsCopy() {
			all.Databases = append(all.Databases, plan.Databases...)
		}
		for _, t := range plan.LeftOut {
			t.Name = streamspec.PartName(t.Name, server)
			all.LeftOut = append(all.LeftOut, t)
		}
		for _, change := range plan.Changes {
			change.Name += " on " + server
			all.Changes = append(all.Changes, change)
		}
		for _, warning := range plan.Warnings {
			all.Warnings = append(all.Warnings, server+": "+warning)
		}
	}
	return all
}

// ServerOf returns the server whose table a topic has. It is empty unless the pipeline has several.
func (f Flow) ServerOf(topic string) (server string) {
	if f.HasServers {
		server, _ = streamspec.CutServer(topic)
	}
	return server
}

// ShownName returns the name under which users see a table, or one server's part of it.
func (f Flow) ShownName(table connectapi.TableStatus) string {
	return streamspec.PartName(f.NameOf(table).String(), f.ServerOf(table.Topic))
}

// matches reports whether a user's pattern selects a table. A pattern such as orders@eu selects the part of one server.
func (f Flow) matches(pattern string, table connectapi.TableStatus) bool {
	if server := f.ServerOf(table.Topic); server != "" {
		pattern = strings.TrimSuffix(pattern, streamspec.PartName("", server))
	}
	return tablestream.Matches(pattern, f.NameOf(table))
}

// WithAbsentTables returns the tables in the status of one of several servers. If the server has been down since its task
// started, it lists none, and a target reports only those with waiting changes. All its tables then show as failed. The topics
// that its connector has written tell their names.
func WithAbsentTables(f Flow, own api.PipelineStatus, topics []string) []api.PipelineTable {
	if own.Source.HasListed || !own.Source.IsDown() {
		return own.Tables
	}

	tables, reported := own.Tables, f.AllTables()
	for _, topic := range topics {
		server, rest := streamspec.CutServer(topic)
		if _, isReported := reported[topic]; !isReported && strings.HasPrefix(rest, "table.") {
			name := f.ShownName(connectapi.TableStatus{Topic: topic})
			tables = append(tables, api.PipelineTable{Name: name, Topic: topic, Server: server, Targets: map[string]api.TableState{}})
		}
	}

	for _, table := range tables {
		cause := "server " + f.ServerOf(table.Topic) + " is down. Its rows stay, and it goes on when the server is back"
		for _, target := range f.Targets {
			state, isReported := table.Targets[target.Name]
			isMissing := !isReported && f.Keeps(target, connectapi.TableStatus{Topic: table.Topic})
			if table.Source == nil && (isMissing || state.State == api.TableStreaming) {
				state.State, state.Cause, state.LagMillis = api.TableFailed, cause, max(state.LagMillis, own.Source.LagMillis)
				table.Targets[target.Name] = state
			}
		}
	}
	return tables
}

// AddServer adds the status of one of several servers to that of its pipeline. The pipeline's Source then sums all
// servers up, for the clients that know only one.
func AddServer(all *api.PipelineStatus, server string, own api.PipelineStatus) {
	source := own.Source
	source.Name = server
	for _, r := range own.Resources {
		all.Resources = append(all.Resources, api.PipelineResource{Kind: r.Kind, Name: r.Name + " on " + server})
	}
	all.Sources, all.Tables = append(all.Sources, source), append(all.Tables, own.Tables...)
	all.PollMillis = max(all.PollMillis, own.PollMillis)

	if own.Backlog.Bytes += all.Backlog.Bytes; own.Backlog.UsedRatio >= all.Backlog.UsedRatio {
		all.Backlog = own.Backlog
	}
	all.Backlog.Bytes = own.Backlog.Bytes

	sum := &all.Source
	if len(all.Sources) == 1 {
		sum.Name, sum.URL, sum.HasListed = pipelinefile.SourceName, source.URL, true
	}
	if len(all.Sources) == 1 || !sum.IsDown() && (source.Problem != "" || source.State != api.Running) {
		sum.Connector, sum.State = source.Connector, source.State
		if sum.IsUnreachable, sum.IsStalled = source.IsUnreachable, source.IsStalled; source.Problem != "" {
			sum.Problem = "server " + server + ": " + source.Problem
		}
	}

	sum.HasListed = sum.HasListed && (source.HasListed || source.IsDown())
	sum.LagMillis, sum.Conditions = max(sum.LagMillis, source.LagMillis), append(sum.Conditions, source.Conditions...)
	sum.UnreadBytes, sum.RetainedBytes = sum.UnreadBytes+source.UnreadBytes, sum.RetainedBytes+source.RetainedBytes
}
