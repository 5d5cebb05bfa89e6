package meilisearch

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tabletarget"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
)

// Config has the settings of the target.
type Config struct {
	URL    string              `connect:"url,required,affects=connection" doc:"Address of the server, such as http://localhost:7700."`
	APIKey connectapi.Password `connect:"api.key,default=,affects=connection" doc:"API key, if the server has a master key."`

	EmbedderKeys connectapi.Password `connect:"embedder.api.keys,default=" doc:"API keys of the embedders, which a resync needs, as EMBEDDER=KEY or INDEX/EMBEDDER=KEY with commas between."`

	tlsconfig.Settings
}

// Sink is the target for Meilisearch.
var Sink = tabletarget.Connector[Config]{
	Info: connectapi.Info{
		Name:    "meilisearch",
		Version: "1.0.0",
		Doc:     "Keeps each table of a pipeline as a Meilisearch index.",
	},
	Endpoints: []connectapi.Endpoint{endpoint("http", "7700"), endpoint("https", "443")},
	Traits:    tabletarget.Traits{ColumnName: columnName, EmbedsJSON: true, ReadsUnchanged: true, Limits: limits, Details: details},
	Open:      open,
}

// limits are those of Meilisearch's parser, which refuses 128 levels. A request and its document take two of them.
var limits = table.Limits{JSON: table.JSONLimits{MaxDepth: 125, NoLoneSurrogates: true, NoRepeatedKeys: true, OnlyDoubles: true}}

func endpoint(protocol, defaultPort string) connectapi.Endpoint {
	return connectapi.Endpoint{
		Schemes: []string{"meilisearch+" + protocol},
		Example: "meilisearch+" + protocol + "://:API_KEY@localhost:7700",
		Needs:   []string{"host"},
		Settings: map[string]string{
			"url":     protocol + "://{host}:{port|" + defaultPort + "}",
			"api.key": "{password}",
		},
	}
}

func open(ctx context.Context, cfg Config) (tabletarget.Target, error) {
	keys, err := parseEmbedderKeys(cfg.EmbedderKeys)
	if err != nil {
		return nil, err
	}
	c, err := newClient(cfg)
	if err != nil {
		return nil, err
	}

	// This request finds a wrong address or key before the pipeline starts.
	if err := c.get(ctx, "/tasks?limit=1", &struct{}{}); err != nil {
		c.close()
		return nil, err
	}
	return target{c, keys}, nil
}
