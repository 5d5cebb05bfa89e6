package postgres

import connectapi "github.com/penstockio/penstock/connect-api"

func capabilities() *connectapi.Capabilities {
	c := connectapi.ChangeSourceCapabilities()
	c.URLSchemes = []string{"postgres", "postgresql"}
	c.Changes.JMXName = connectapi.Derived{"postgres"}

	c.Resources = append(c.Resources, connectapi.Resource{
		Kind:    "replication slot",
		Setting: "slot.name",
		Name: connectapi.Derived{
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
