package kafkaconnect

import connectapi "github.com/penstockio/penstock/connect-api"

// Class is a connector class that declares no capabilities.
type Class struct {
	IsJava bool

	// If neither is set, the plugin is not installed.
	IsSink, IsSource bool

	Config *connectapi.ConfigDef // may be nil
}

// hasSetting reports whether the plugin defines a setting.
func (c Class) hasSetting(key string) bool {
	if c.Config == nil {
		return false
	}
	_, isDefined := c.Config.Key(key)
	return isDefined
}

// Capabilities returns the capabilities of a class. The caller must not change what they refer to.
func Capabilities(class Class) *connectapi.Capabilities {
	var c connectapi.Capabilities
	if !class.IsSource {
		c = *sink
		if class.hasSetting(connectapi.RebuildIDKey) {
			c.CanRebuild = connectapi.Always
		}
	}
	if class.IsSink {
		return &c
	}

	changes := *source.Changes
	c.Changes, c.Resources, c.Invalidations = &changes, source.Resources, source.Invalidations

	// Debezium has no defaults for these topics.
	signals, history := source.Changes.SignalTopic[:1], historyTopic[:1]
	if !class.hasSetting("signal.kafka.topic") {
		changes.SignalTopic = nil
	} else if !class.IsJava {
		signals = source.Changes.SignalTopic
	}
	if class.hasSetting("schema.history.internal.kafka.topic") && !class.IsJava {
		history = historyTopic
	}
	c.OwnTopics = []connectapi.Derived{history, signals}
	return &c
}

// sink goes by the settings of Confluent's sinks. Other vendors have delivery.guarantee too, so there the class counts.
var sink = &connectapi.Capabilities{
	DeletesOnTombstones: "behavior.on.null.values=delete",
	StoresOffsets:       "connector.class=*jdbc* and delivery.guarantee=exactly_once",
	Advice: []connectapi.Advice{{
		On:   connectapi.OnOffsetsChange,
		When: "connector.class=*jdbc* and delivery.guarantee=exactly_once",
		Text: "with delivery.guarantee=exactly_once the sink goes by the offsets in its database, so this neither writes " +
			"a record again nor skips one. For that, also run DELETE FROM {offsets.table.name=penstock_offsets} WHERE " +
			"connector = '{name}' there while the sink is stopped, and then move its offsets.",
	}},
}

const historySetting = "schema.history.internal.kafka.topic|database.history.kafka.topic"

var historyTopic = connectapi.Derived{"{" + historySetting + "}", "{topic.prefix|database.server.name}.schema-history"}

// source goes by the settings of Debezium's connectors. It stands for all sources: a rule does not hold for one that lacks
// its settings.
var source = func() *connectapi.Capabilities {
	c := connectapi.ChangeSourceCapabilities()
	c.Changes.SendsRows = "connector.class=mysql|postgres|MySql*|MariaDb*|Postgres* or " +
		"connector.class=io.debezium.connector.* and connector.class!=*mongodb*"
	c.Changes.HistoryTopic = historyTopic
	c.Changes.JMXName = connectapi.Derived{
		"mysql if connector.class=*mysql*", "mariadb if connector.class=*mariadb*", "postgres if connector.class=*postgres*",
	}

	c.Resources = append(c.Resources,
		connectapi.Resource{
			Kind:    "schema history",
			Setting: "schema.history.internal.kafka.topic",
			Name:    connectapi.Derived{"{" + historySetting + "}"}, // the default is as unique as the topic prefix
			Harm: "schema.history.internal.kafka.topic, so both can take the definitions of the other's tables for their " +
				"own: give each its own",
		},
		connectapi.Resource{
			Kind:    "replication slot",
			Setting: "slot.name",
			Name: connectapi.Derived{
				"{slot.name} if database.dbname!=",
				"debezium if database.dbname!= and connector.class=*PostgresConnector",
				"{topic.prefix|database.server.name:identifier} if database.dbname!=",
			},
			Server: connectapi.Derived{"{database.hostname=}:{database.port=5432}"},
			Harm: "replication slot, {}. Only one can read it at a time, and what one has read is lost to the other: " +
				"give each its own slot.name, unless this one replaces the other",
			IsDeleted: true,
		},
		connectapi.Resource{
			Kind:    "server id",
			Setting: "database.server.id",
			Name:    connectapi.Derived{"{database.server.id} if database.server.id!=0"}, // 0 stands for a random one
			Server:  connectapi.Derived{"{database.hostname=}:{database.port=3306}"},
			Harm:    "database.server.id, so both can end each other's connections to the server: give each its own",
		},
	)

	c.Invalidations = append(c.Invalidations, connectapi.Invalidation{
		Setting: "schema.history.internal.kafka.topic",
		After:   "snapshot.mode!=*recovery*",
		Changed: historyTopic,
		Kept:    c.Changes.TopicPrefix,
		HasRun:  true,
		Warning: "the connector needs the schema history in the old topic, and fails if the new one is empty. To begin a " +
			"new history, wait until it has read all DDL, and start it once with snapshot.mode=recovery",
	})
	return c
}()
