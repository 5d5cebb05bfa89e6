package iceberg

import connectapi "github.com/penstockio/penstock/connect-api"

var capabilities = &connectapi.Capabilities{
	URLSchemes: []string{"iceberg"},
	Endpoints: []connectapi.Endpoint{{
		Schemes: []string{"iceberg"},
		Example: "iceberg:///var/lib/lake",
		Settings: map[string]string{
			"iceberg.catalog.type":               "folder",
			"iceberg.catalog.warehouse":          "{path}",
			"iceberg.control.commit.interval-ms": "10000",
		},
	}},

	// With the name of Apache's class, the sink appends by default, as that does.
	AppendsOnly: "iceberg.tables.write-mode=append or connector.class=*IcebergSinkConnector and " +
		"iceberg.tables.write-mode= and iceberg.tables.upsert-mode-enabled!=true and iceberg.tables.cdc-field=",
	StoresOffsets: connectapi.Always,
	LoadsRanges:   true,

	Advice: []connectapi.Advice{
		{
			On: connectapi.OnReread,
			Text: "a table leaves out all records up to the last one that it has, also those that were skipped or had " +
				"failed. To get those, replay the dead letter queue, or drop the table before the connector resumes: see " +
				"`penstock lake drop --help`.",
		},
		{On: connectapi.OnRefusedRebuild, Text: "For an Iceberg table, see penstock lake drop --help"},
	},
}
