package control

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// ownTables matches the tables and schemas that pipelines and cutovers keep in a target.
const ownTables = `(.*\.)?_penstock_.*`

// addWayBack adds to the settings of a source what the pipeline into an old database needs.
func (in Input) addWayBack(fixed map[string]string) {
	if in.File.IsWayBack {
		fixed[streamspec.OnRequestKey], fixed["table.exclude.list"] = "true", ownTables
		fixed[streamspec.LoadsKey] = "" // only loads in ranges wait for a request
	}
}

// WithAttaching returns the connectors of a way back, whose sink has the given value of [streamspec.AttachKey].
func WithAttaching(name string, connectors map[string]map[string]string, attaches bool) map[string]map[string]string {
	sink := pipelinefile.ConnectorName(name, pipelinefile.OldName)
	if connectors[sink] == nil {
		return connectors
	}

	connectors = maps.Clone(connectors)
	connectors[sink] = maps.Clone(connectors[sink])
	if delete(connectors[sink], streamspec.AttachKey); attaches {
		connectors[sink][streamspec.AttachKey] = "true"
	}
	return connectors
}

// WithLogins returns a stored file with the URLs of a request in the place of its own, which lack their passwords.
func WithLogins(file api.Pipeline, request api.CutoverRequest) (api.Pipeline, error) {
	name, err := pipelinefile.NewDatabaseOf(file)
	if err != nil {
		return file, err
	}

	target := file.Targets[name]
	for stored, given := range map[*string]string{&file.Source.URL: request.SourceURL, &target.URL: request.TargetURL} {
		given = cmp.Or(given, *stored)
		switch {
		case !pipelinefile.IsSamePlace(given, *stored):
			return file, fmt.Errorf("a URL for the way back names another database than %s", *stored)
		case strings.Contains(given, connectapi.Hidden):
			return file, errors.New("the way back needs the passwords of both databases: run penstock cutover with the " +
				"pipeline's URLs or its file, or send source_url and target_url")
		}
		*stored = given
	}

	file.Targets = maps.Clone(file.Targets)
	file.Targets[name] = target
	return file, nil
}

// CheckWayBack returns an error unless the plan of a way back attaches all tables that the forward pipeline has in a target.
func CheckWayBack(forward, back api.PipelinePlan, target string) error {
	prefixes := map[string]string{pipelinefile.SourceName: "the new database: ", pipelinefile.OldName: "the old database: "}
	var problems []string
	for _, p := range back.Problems {
		problems = append(problems, prefixes[p.Subject]+p.Message)
	}

	isAttached := map[string]bool{}
	for _, t := range back.Tables {
		old := t.Targets[pipelinefile.OldName]
		if isAttached[t.Name] = old.Action == api.PlanKeep; old.Action == api.PlanPause {
			problems = append(problems, "table "+t.Name+": "+cmp.Or(old.Cause, t.Problem))
		}
	}
	for _, t := range forward.Tables {
		name := slices.Concat(t.Sources, []string{t.Name})[0]
		if _, isCopied := t.Targets[target]; isCopied && !isAttached[name] && len(problems) == 0 {
			problems = append(problems, "table "+name+" is not found in both databases. Check the privileges of their users")
		}
	}

	const maxNamed = 20
	if len(problems) > 0 {
		return errors.New(strings.Join(problems[:min(len(problems), maxNamed)], "\n"))
	}
	return nil
}
