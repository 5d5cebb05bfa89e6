package connectapi

// The settings that all of Debezium's connectors have. Some had other names in Debezium 1.
const prefixSetting = "topic.prefix|database.server.name"

var (
	topicPrefix = Derived{"{" + prefixSetting + "}"}
	signalTopic = Derived{"{signal.kafka.topic}", "{" + prefixSetting + "}-signal"}
)

// ChangeSourceCapabilities returns the capabilities of a source of database changes that has Debezium's common settings,
// and takes signals. The caller adds what is special about its database.
func ChangeSourceCapabilities() *Capabilities {
	return &Capabilities{
		Changes: &ChangeStream{
			SendsRows:             Always,
			SignalTopic:           signalTopic,
			TopicPrefix:           topicPrefix,
			NamesTopicsByTable:    "topic.delimiter=",
			NeedsBlockingSnapshot: "snapshot.select.statement.overrides!=",
			LacksDeletes:          "skipped.operations=d",
			LacksTombstones:       "tombstones.on.delete=false",
			TombstoneAdvice:       "set tombstones.on.delete=true, leave d out of skipped.operations",
		},

		OwnTopics: []Derived{signalTopic},
		Resources: []Resource{{
			Kind:    "topic prefix",
			Setting: "topic.prefix",
			Name:    topicPrefix,
			Harm:    "topic.prefix, so both can write to the same topics and take each other's signals: give each its own",
		}},

		Invalidations: []Invalidation{
			{
				Setting: "snapshot.mode",
				Before:  "snapshot.mode=no_data|schema_only|never",
				After:   "snapshot.mode=|initial|initial_only|when_needed",
				Kept:    topicPrefix,
				Warning: "this mode reads the tables only at the first start. If the connector has run, it goes on streaming. " +
					"To send the present rows, run penstock connector snapshot {name} with the names of the tables",
			},
			{
				Setting: "snapshot.include.collection.list",
				Before:  "snapshot.include.collection.list!=",
				Changed: Derived{"{snapshot.include.collection.list}"},
				Warning: "it only counts for the next snapshot of all tables. " +
					"To send the rows of a table that it has left out, run penstock connector snapshot {name} with its name",
			},
		},
	}
}
