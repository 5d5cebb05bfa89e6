package control

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// addAccess adds the settings for the keys ssh and auth of a source or a target.
func addAccess(fixed map[string]string, ssh api.SSHTunnel, auth string) {
	if auth == "password" {
		auth = ""
	}

	for setting, value := range map[string]string{
		"ssh.host":        ssh.Host,
		"ssh.user":        ssh.User,
		"ssh.key.file":    ssh.KeyFile,
		"ssh.known.hosts": ssh.KnownHosts,
		"auth":            auth,
	} {
		if value != "" {
			fixed[setting] = value
		}
	}
}

// hasFullSchema reports whether the sink of a target creates the full schema. The worker copies the rest of a database.
func hasFullSchema(t api.PipelineTarget) bool {
	return t.Schema == streamspec.FullSchema || t.Schema == streamspec.DatabaseSchema
}

// addOptions adds the keys of a target that shape its tables to the settings of its sink.
func addOptions(fixed map[string]string, t api.PipelineTarget) {
	fixed[streamspec.SchemaKey], fixed[streamspec.ConsistencyKey], fixed[tablestream.TypesKey] = "", "", ""
	fixed[namestyle.Key] = t.Names

	if hasFullSchema(t) {
		fixed[streamspec.SchemaKey] = streamspec.FullSchema
	}
	if t.Consistency == streamspec.Transactional {
		fixed[streamspec.ConsistencyKey] = t.Consistency
	}
	if len(t.Types) > 0 {
		encoded, _ := json.Marshal(t.Types) // texts always can be
		fixed[tablestream.TypesKey] = string(encoded)
	}
	if features.HasSyncedAt(t) {
		fixed[features.SyncedAtKey] = "true"
	}
	if t.AllowsReplaced {
		fixed[streamspec.AllowReplacedKey] = "true"
	}
}

// addWishesOfTargets has a source send what its targets need besides rows.
func (in Input) addWishesOfTargets(config, fixed map[string]string, source *features.Part) {
	fixed[streamspec.SchemaKey], fixed[streamspec.ConsistencyKey] = "", ""

	for _, sink := range in.Targets {
		// A foreign key gets the type that a SQL target has chosen for the column to which it refers.
		needsForeignKeys := slices.ContainsFunc(sink.Target.Types, func(r api.TypeRule) bool { return r.Column != "" })
		needsStructures := needsForeignKeys && sink.Can().CutsOver || hasFullSchema(sink.Target) && !sink.Can().IsSearchIndex
		if needsStructures && source.HasSetting(streamspec.SchemaKey) {
			fixed[streamspec.SchemaKey] = streamspec.FullSchema
		}

		if sink.Target.Consistency == streamspec.Transactional {
			fixed[streamspec.ConsistencyKey] = streamspec.Transactional
		}

		// If the source can't fetch unchanged TOAST values, the sink resyncs the table instead.
		if sink.Can().NeedsWholeRows && source.HasSetting(streamspec.WholeRowsKey) {
			config[streamspec.WholeRowsKey] = "true"
		}
	}
}

// cascadesKey is the setting that says who finds the rows that a foreign key has changed, if the source's log lacks them.
const cascadesKey = "replica.cascades"

// addCascades has the source keep the keys of child rows, if a table may have no target in which the worker can look them up.
func (in Input) addCascades(fixed map[string]string, source *features.Part) {
	lacksRows := func(sink *features.Part) bool { return !features.HasCurrentRows(sink) }
	hasAllRows := func(sink *features.Part) bool { return features.HasCurrentRows(sink) && len(sink.Target.Tables) == 0 }

	fixed[cascadesKey] = ""
	if slices.ContainsFunc(in.Targets, lacksRows) && !slices.ContainsFunc(in.Targets, hasAllRows) && source.HasSetting(cascadesKey) {
		fixed[cascadesKey] = "keys"
	}
}

// checkKeep returns an error if the keep of a target is malformed, or does not fit its mode.
func checkKeep(sink *features.Part) error {
	target := sink.Target
	switch _, err := pipelinefile.ParseInterval(target.Keep); {
	case target.Keep == "":
	case err != nil, strings.HasSuffix(target.Keep, "m"): // whoever means months by 6m would lose the history at once
		return fmt.Errorf("%s.keep must be a time in days, hours or seconds, such as 90d or 12h. Write months as days", sink.Path)
	case !keepsPastRows(target.Mode):
		return fmt.Errorf("%s: a mirror has no past rows. Remove keep, or use the mode history or soft_delete", sink.Path)
	}
	return nil
}
