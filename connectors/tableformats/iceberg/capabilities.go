package iceberg

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// appends holds for a sink that only adds rows. With the name of Apache's class that is the default, as it is there.
const appends = "iceberg.tables.write-mode=append or connector.class=*IcebergSinkConnector and " +
	"iceberg.tables.write-mode= and iceberg.tables.upsert-mode-enabled!=true and iceberg.tables.cdc-field="

// truncates holds for a sink that does not append, and that finds its operations and tables in change events.
const (
	readsEvents = " and iceberg.tables.cdc-field= and iceberg.tables.route-field=|after.*|source.*"
	truncates   = "iceberg.tables.write-mode=auto|upsert" + readsEvents +
		" or iceberg.tables.write-mode= and connector.class!=*IcebergSinkConnector" + readsEvents +
		" or iceberg.tables.write-mode= and iceberg.tables.upsert-mode-enabled=true" + readsEvents
)

var capabilities = &connectapi.Capabilities{
	URLSchemes: schemesOf(endpoints()),
	Endpoints:  endpoints(),

	Removals: &connectapi.Removals{
		AppliesDeletes: truncates,
		CanTruncate:    truncates,
		StoresEvents:   appends,
		TableName:      connectapi.Derived{"{iceberg.tables}"},
	},

	AppendsOnly:   appends,
	StoresOffsets: connectapi.Always,
	LoadsRanges:   true,
	RemovesRows:   true,
	TagsVersions:  true,

	PaysForRequests:       "iceberg.catalog.type=rest or " + warehouseKey + "=s3://*|gs://*|azure://*",
	CommitIntervalSetting: "iceberg.control.commit.interval-ms",
	WritesPerCommit:       8,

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

const warehouseKey = "iceberg.catalog.warehouse"

// endpoints returns the URLs of pipelines: a catalog in a folder of each store, a REST catalog, and that of AWS Glue.
func endpoints() []connectapi.Endpoint {
	inFolder := map[string]string{"iceberg.catalog.type": "folder"}
	all := buckets.URLs{SchemePrefix: "iceberg+", LocationKey: warehouseKey, KeyPrefix: tables.KeyPrefix, Settings: inFolder}.Endpoints()
	all = slices.Insert(all, 0, connectapi.Endpoint{
		Schemes:  []string{"iceberg"},
		Example:  "iceberg:///var/lib/lake",
		Settings: map[string]string{"iceberg.catalog.type": "folder", warehouseKey: "{path}"},
	}, connectapi.Endpoint{
		Schemes: []string{"iceberg+s3"},
		Example: "iceberg+s3://bucket/prefix?region=eu-west-1",
		Needs:   []string{"host"},
		Settings: map[string]string{
			"iceberg.catalog.type":                 "folder",
			warehouseKey:                           "s3://{host}{path}",
			"iceberg.catalog.s3.endpoint":          "{query.endpoint}",
			"iceberg.catalog.s3.region":            "{query.region}",
			"iceberg.catalog.s3.access-key-id":     "{user}",
			"iceberg.catalog.s3.secret-access-key": "{password}",
		},
	})

	all = append(all, restEndpoint("http", "80"), restEndpoint("https", "443"), connectapi.Endpoint{
		Schemes: []string{"iceberg+glue"},
		Example: "iceberg+glue://eu-west-1/123456789012?location=s3://bucket/prefix",
		Needs:   []string{"host", "database"},
		Settings: map[string]string{
			"iceberg.catalog.type":                "rest",
			"iceberg.catalog.uri":                 "https://glue.{host}.amazonaws.com/iceberg",
			warehouseKey:                          "{database}",
			"iceberg.catalog.rest.sigv4-enabled":  "true",
			"iceberg.catalog.rest.signing-name":   "glue",
			"iceberg.catalog.rest.signing-region": "{host}",
			"iceberg.catalog.s3.region":           "{host}",
			"iceberg.tables.location":             "{query.location}",
			"iceberg.tables.lower-case-names":     "true",
		},
	})
	for _, e := range all {
		e.Settings["iceberg.control.commit.interval-ms"] = "10000"
		if mayBeInS3 := e.Settings["iceberg.catalog.type"] == "rest" || e.Schemes[0] == "iceberg+s3"; mayBeInS3 {
			e.Settings["iceberg.catalog.s3.sse.type"], e.Settings["iceberg.catalog.s3.sse.key"] = "{query.sse}", "{query.sse_key}"
		}
	}
	return all
}

func restEndpoint(protocol, port string) connectapi.Endpoint {
	return connectapi.Endpoint{
		Schemes: []string{"iceberg+rest+" + protocol},
		Example: "iceberg+rest+" + protocol + "://host:8181/api/catalog?warehouse=lake",
		Needs:   []string{"host"},
		Settings: map[string]string{
			"iceberg.catalog.type":    "rest",
			"iceberg.catalog.uri":     protocol + "://{host}:{port|" + port + "}{path}",
			warehouseKey:              "{query.warehouse}",
			"iceberg.tables.location": "{query.location}",
		},
	}
}

func schemesOf(endpoints []connectapi.Endpoint) (schemes []string) {
	for _, e := range endpoints {
		schemes = append(schemes, e.Schemes...)
	}
	return schemes
}
