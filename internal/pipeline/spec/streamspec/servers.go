package streamspec

import "strings"

// A pipeline with several servers has a source for each, whose topics begin with PIPELINE.ID.SERVER. It sets these.
const (
	ServerKey    = "replica.server"    // of a source: its name. All its tables are merged tables
	NamespaceKey = "replica.namespace" // of a source: the namespace that its tables get in targets
	ServersKey   = "replica.servers"   // of a sink: the names of all sources
)

// ShardColumn is the first column of a merged table. It names the table that a row is from.
const ShardColumn = "_shard"

// ShardPrefix returns the text with which [ShardColumn] begins in the rows of one of several servers.
func ShardPrefix(server string) string { return server + "/" }

// CutServer splits a topic of a pipeline with several servers. The rest is the same for each server's part of a table.
func CutServer(topic string) (server, rest string) {
	if parts := strings.SplitN(topic, ".", 4); len(parts) == 4 {
		return parts[2], parts[3]
	}
	return "", topic
}

// PartName returns the name of one server's part of a table, such as orders@eu. Without a server, it returns the table.
func PartName(table, server string) string {
	if server == "" {
		return table
	}
	return table + "@" + server
}

// CutPartName is the reverse of [PartName].
func CutPartName(part string) (table, server string) {
	if at := strings.LastIndexByte(part, '@'); at >= 0 {
		return part[:at], part[at+1:]
	}
	return part, ""
}
