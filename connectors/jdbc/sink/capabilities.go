package sink

import connectapi "github.com/penstockio/penstock/connect-api"

var capabilities = &connectapi.Capabilities{
	URLSchemes: []string{"mysql", "postgres", "postgresql", "sqlite"},

	AppendsOnly: "pk.mode!=record_key|record_value|record_header and " +
		"primary.key.mode!=record_key|record_value|record_header",
	NeedsOrder:    connectapi.Always,
	StoresOffsets: "delivery.guarantee=exactly_once",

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
