package postgres

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
)

func capabilities() *connectapi.Capabilities {
	c := connectapi.ChangeSourceCapabilities()
	c.LoadsRanges, c.ReadsPages, c.KnowsOriginals = true, true, true
	c.URLSchemes = []string{"postgres", "postgresql"}
	c.Endpoints = []connectapi.Endpoint{{
		Schemes: c.URLSchemes,
		Example: "postgres://cdc:secret@localhost:5432/shop",
		Needs:   []string{"host", "user", "database"},
		Settings: map[string]string{
			"database.hostname":       "{host}",
			"database.port":           "{port}",
			"database.user":           "{user}",
			"database.password":       "{password}",
			"database.dbname":         "{database}",
			"database.sslmode":        "{query.sslmode}",
			"database.sslrootcert":    "{query.sslrootcert}",
			"database.sslcert":        "{query.sslcert}",
			"database.sslkey":         "{query.sslkey}",
			"database.channelBinding": "{query.channel_binding}",
			"slot.name":               "penstock_{id}_{pipeline}",
			"publication.name":        "penstock_{site}_{pipeline}",
			"replica.identity":        "{query.replica_identity}",
		},
	}}
	c.OwnTopics = append(c.OwnTopics, cdc.ReplicaStateTopic)
	c.Changes.JMXName = connectapi.Derived{"postgres"}

	c.Resources = append(c.Resources, connectapi.Resource{
		Kind:    "replication slot",
		Setting: "slot.name",
		Name: connectapi.Derived{
			"{slot.none=} if replica.polling!=", // an empty name: polling has no slot
			"{slot.name:identifier} if replica.enabled=true",
			"{slot.name}",
			"debezium if connector.class=*PostgresConnector",
			"{topic.prefix|database.server.name:identifier}",
		},
		Server: connectapi.Derived{"{database.hostname=}:{database.port=5432}"},
		Harm: "replication slot, {}. Only one can read it at a time, and what one has read is lost to the other: " +
			"give each its own slot.name, unless this one replaces the other",
		IsDeleted: true,
	})
	return c
}
