package meilisearch

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

// Meilisearch masks the API keys of embedders when it returns the settings of an index. A copy of those settings would
// have useless keys, and the real ones would be deleted with the old index. So the keys come from the target's
// configuration, and without them an index is not replaced.

const embedderKeysSetting = "embedder.api.keys"

// parseEmbedderKeys returns the keys by EMBEDDER or INDEX/EMBEDDER.
func parseEmbedderKeys(list connectapi.Password) (map[string]string, error) {
	keys := map[string]string{}
	for pair := range strings.FieldsFuncSeq(string(list), func(r rune) bool { return r == ',' }) {
		name, key, _ := strings.Cut(strings.TrimSpace(pair), "=")
		if name == "" || key == "" {
			return nil, connectapi.ConfigErrorf(embedderKeysSetting, "write it as EMBEDDER=KEY, with commas between several")
		}
		keys[name] = key
	}
	return keys, nil
}

func (t target) copySettings(ctx context.Context, from, to string) (err error) {
	var settings map[string]json.RawMessage
	if err := t.client.get(ctx, "/indexes/"+from+"/settings", &settings); err != nil {
		return err
	}
	if embedders := settings["embedders"]; embedders != nil {
		if settings["embedders"], err = t.withRealKeys(from, embedders); err != nil {
			return err
		}
	}
	return t.client.write(ctx, http.MethodPatch, "/indexes/"+to+"/settings", settings)
}

// withRealKeys returns the embedders of an index with the configured keys in the place of the masked ones.
func (t target) withRealKeys(index string, text json.RawMessage) (json.RawMessage, error) {
	var embedders map[string]map[string]json.RawMessage
	if err := json.Unmarshal(text, &embedders); err != nil {
		return nil, fmt.Errorf("reading the embedders of index %s: %w", index, err)
	}

	for name, embedder := range embedders {
		var shown string
		if json.Unmarshal(embedder["apiKey"], &shown) != nil || !strings.HasSuffix(shown, "XXX...") {
			continue
		}

		key := cmp.Or(t.embedderKeys[index+"/"+name], t.embedderKeys[name])
		if start := strings.TrimRight(shown, "X."); key == "" || !strings.HasPrefix(key, start) {
			return nil, &replica.BlockedError{Err: fmt.Errorf("index %s is not replaced, since Meilisearch does not reveal the API key "+
				"of its embedder %s. Put the present key into the target's config, as in %s: %[2]s=${env:EMBEDDER_KEY}",
				index, name, embedderKeysSetting)}
		}
		embedder["apiKey"], _ = json.Marshal(key) // a text always can be
	}
	return json.Marshal(embedders)
}
