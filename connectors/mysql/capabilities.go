package mysql

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
)

const historySetting = "schema.history.internal.kafka.topic|database.history.kafka.topic"

var historyTopicName = connectapi.Derived{"{" + historySetting + "}", "{topic.prefix|database.server.name}.schema-history"}

var childKeysTopicName = connectapi.Derived{"{topic.prefix|database.server.name}" + config.ChildKeysSuffix}

func capabilities() *connectapi.Capabilities {
	c := connectapi.ChangeSourceCapabilities()
	c.LoadsRanges, c.KnowsOriginals = true, true
	c.URLSchemes = []string{"mysql"}
	c.Endpoints = []connectapi.Endpoint{{
		Schemes: []string{"mysql", "mariadb"},
		Example: "mysql://cdc:secret@localhost:3306/shop",
		Needs:   []string{"host", "user"},
		Settings: map[string]string{
			"database.hostname":  "{host}",
			"database.port":      "{port}",
			"database.user":      "{user}",
			"database.password":  "{password}",
			"database.ssl.mode":  "{query.ssl-mode}",
			"database.ssl.ca":    "{query.ssl-ca}",
			"database.server.id": "{number}",
			"replica.database":   "{database}",
		},
	}}
	c.Changes.JMXName = connectapi.Derived{"mariadb if connector.class=*mariadb*", "mysql"}
	c.Changes.HistoryTopic = historyTopicName
	c.OwnTopics = append(c.OwnTopics, historyTopicName, childKeysTopicName, cdc.ReplicaStateTopic)

	c.Resources = append(c.Resources,
		connectapi.Resource{
			Kind:    "schema history",
			Setting: "schema.history.internal.kafka.topic",
			Name:    connectapi.Derived{"{" + historySetting + "}"}, // the default is as unique as the topic prefix
			Harm: "schema.history.internal.kafka.topic, so both can take the definitions of the other's tables for their " +
				"own: give each its own",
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
		Changed: historyTopicName,
		Kept:    c.Changes.TopicPrefix,
		HasRun:  true,
		Warning: "the connector needs the schema history in the old topic, and fails if the new one is empty. To begin a " +
			"new history, wait until it has read all DDL, and start it once with snapshot.mode=recovery",
	})
	return c
}
