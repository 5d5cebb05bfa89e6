package sink

import connectapi "github.com/penstockio/penstock/connect-api"

var capabilities = &connectapi.Capabilities{
	URLSchemes: []string{"mysql", "oceanbase", "postgres", "postgresql", "sqlite"},

	Endpoints: []connectapi.Endpoint{
		serverEndpoint("postgres://user:password@localhost:5432/copy", "jdbc:postgresql://{host}:{port|5432}/{database}?{query}",
			[]string{"postgres", "postgresql"}, "host", "database"),
		serverEndpoint("mysql://user:password@localhost:3306/copy", "jdbc:mysql://{host}:{port|3306}/{database}?{query}",
			[]string{"mysql", "mariadb"}, "host"),
		serverEndpoint("oceanbase://user%40tenant:password@localhost:2881/copy", "jdbc:oceanbase://{host}:{port|2881}/{database}?{query}",
			[]string{"oceanbase"}, "host"),
		{
			Schemes:  []string{"sqlite"},
			Example:  "sqlite:///var/lib/copy.db",
			Needs:    []string{"path"},
			Settings: map[string]string{"connection.url": "jdbc:sqlite:{path}?journal_mode=wal&synchronous=normal&{query}"},
		},
	},

	LoadsRanges: true,
	RemovesRows: true,
	CutsOver:    true,

	AppendsOnly: "pk.mode!=record_key|record_value|record_header and " +
		"primary.key.mode!=record_key|record_value|record_header",
	NeedsOrder:    connectapi.Always,
	StoresOffsets: "delivery.guarantee=exactly_once or replica.enabled=true",

	Removals: &connectapi.Removals{
		AppliesDeletes: "delete.enabled=true",
		LacksDeleteSetting: "delete.enabled= and pk.mode=record_key|record_value|record_header or " +
			"delete.enabled= and primary.key.mode=record_key|record_value|record_header",
		DeleteChoices: "Set delete.enabled=true to delete rows, which needs pk.mode=record_key, or delete.enabled=false to keep them",
		CanTruncate:   connectapi.Always,
		TableMap:      connectapi.Derived{"{topics.to.tables.mapping}"},
		TableName:     connectapi.Derived{"{table.name.format|collection.name.format}"},
	},

	CopySettings: map[string]string{
		"insert.mode":    "upsert",
		"pk.mode":        "record_key",
		"delete.enabled": "true",
		"auto.create":    "true",
		"auto.evolve":    "true",
	},

	Advice: []connectapi.Advice{{
		On:   connectapi.OnOffsetsChange,
		When: "delivery.guarantee=exactly_once",
		Text: "with delivery.guarantee=exactly_once the sink goes by the offsets in its database, so this neither writes " +
			"a record again nor skips one. For that, also run DELETE FROM {offsets.table.name=penstock_offsets} WHERE " +
			"connector = '{name}' there while the sink is stopped, and then move its offsets.",
	}},
}

func serverEndpoint(example, url string, schemes []string, needs ...string) connectapi.Endpoint {
	return connectapi.Endpoint{
		Schemes:  schemes,
		Example:  example,
		Needs:    needs,
		Settings: map[string]string{"connection.url": url, "connection.user": "{user}", "connection.password": "{password}"},
	}
}
