package elasticsearch

import (
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
)

//tier:long These tests run hand-written connectors with real servers.

func ticket(t *testing.T) rec {
	t.Helper()
	values := map[string]any{"id": int32(1), "note": "2026-01-01", "price": 2.5}
	row := connectapi.NewStruct("ticket").
		Field("id", connectapi.Int32Schema).
		Field("note", connectapi.StringSchema).
		Field("price", connectapi.Float64Schema).MustBuild()
	return rec{key: text("a"), value: structOf(t, row, values)}
}

func TestReloadDoesNotCopyGuessedTypes(t *testing.T) {
	es := realServer(t)
	for name, isNoticed := range map[string]bool{"after the sink has noticed": true, "before that": false} {
		t.Run(name, func(t *testing.T) {
			ix := index(t)
			sink := newRun(t, ix, es.URL, nil)
			sink.write(t, ticket(t))
			sink.flush(t)
			do(t, es, "DELETE", "/"+ix, "", 200)
			do(t, es, "PUT", "/"+ix+"/_doc/a", `{"id":1,"note":"2026-01-01","price":2.5}`, 201)
			if isNoticed {
				sink.checkWatched(ix)
			}
			settings := reloadConfig(es.URL, ix, "guessed")
			refused := newRun(t, ix, es.URL, settings)

			err := refused.Write(t.Context(), refused.records(t, ticket(t)))

			entries := ix + ":note:text," + ix + ":price:double"
			contains(t, fmt.Sprint(err), "guessed that note is date, price is float", "add "+entries+" to field.types")

			settings[config.FieldTypesKey] = entries
			mended := newRun(t, ix, es.URL, settings)
			mended.write(t, ticket(t))
			mended.flush(t)
			mustFinishReload(t, settings)
			contains(t, fmt.Sprint(fieldTypes(t, es, ix+mended.env.Set.ReloadSuffix())), "type:text", "price:map[type:double]")
		})
	}
}

func TestReloadKeepsTheTypesOfAnIndexThatWasNeverLost(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{"mappings":{"properties":{"note":{"type":"date"}}}}`, 200)
	sink := newRun(t, ix, es.URL, nil)
	sink.write(t, ticket(t))
	sink.flush(t)
	sink.checkWatched(ix)

	loader := newRun(t, ix, es.URL, reloadConfig(es.URL, ix, "kept"))
	loader.write(t, ticket(t))

	contains(t, fmt.Sprint(fieldTypes(t, es, ix+loader.env.Set.ReloadSuffix())), "note:map[type:date]")
}
