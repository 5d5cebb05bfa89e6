package copysync

import (
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestACopyDoesNotReplaceItsOwnSource(t *testing.T) {
	file := "sqlite://" + t.TempDir()
	for urls, isRefused := range map[[2]string]bool{
		{"postgres://reader@db/shop", "postgresql://admin@DB:5432/shop"}: true,
		{"postgres://reader@db/shop", "postgres://admin@db:5433/shop"}:   false,
		{"postgres://reader@db/shop", "postgres://admin@db/test"}:        false,
		{"postgres://reader@db/shop", "mysql://admin@db/shop"}:           false,
		{"mysql://a@localhost/shop", "mysql://b@127.0.0.1/shop"}:         true,

		{file, file + "/."}:      true,
		{file, file + "/new.db"}: false,
	} {
		p := api.Pipeline{Targets: map[string]api.PipelineTarget{"copy": {URL: urls[1]}}}
		p.Source.URL = urls[0]

		if _, _, err := (copyOptions{replaces: true}).asCopy(p); (err != nil) != isRefused {
			t.Errorf("%q gives %v", urls, err)
		}
	}
}
