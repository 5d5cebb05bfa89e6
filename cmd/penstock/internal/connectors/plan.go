package connectors

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

// operation is what apply does to a connector.
type operation string

const (
	createConnector operation = "create"
	updateConnector operation = "update"
	deleteConnector operation = "delete"
	keepConnector   operation = "keep"
)

// plan is what it takes to make the connectors of a cluster equal to those in files.
type plan []step

// step is the part of a plan that concerns one connector.
type step struct {
	Name      string      `json:"name"`
	Operation operation   `json:"operation"`
	Changes   []keyChange `json:"changes,omitempty"`

	// Uncompared are the keys whose secrets the worker does not show, so that nobody can tell whether they differ.
	Uncompared []string `json:"uncompared,omitempty"`

	wanted  Definition
	secrets Secrets
}

// keyChange is a difference between two configurations, with secrets hidden. Old or New is nil if the key is missing.
type keyChange struct {
	Key string  `json:"key"`
	Old *string `json:"old"`
	New *string `json:"new"`
}

// pruning holds the options for which connectors are deleted if no file describes them.
type pruning struct {
	isEnabled bool
	pattern   string
}

const everyName = ".*"

var noPruning = pruning{pattern: everyName}

func addPruneFlags(command *cobra.Command) *pruning {
	p := &pruning{}
	command.Flags().BoolVar(&p.isEnabled, "prune", false, "connectors that the files don't describe are to be deleted")
	command.Flags().StringVar(&p.pattern, "prune-only", everyName, "limit --prune to names that match this `regexp` as a whole")
	return p
}

// candidates returns those of the names that may be deleted.
func (p pruning) candidates(names []string) ([]string, error) {
	if !p.isEnabled {
		if p != noPruning {
			return nil, exit.UsageErrorf("--prune-only needs --prune")
		}
		return nil, nil
	}

	pattern, err := regexp.Compile("^(?:" + p.pattern + ")$")
	if err != nil {
		return nil, exit.UsageErrorf("--prune-only: %w", err)
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !pattern.MatchString(name) }), nil
}

func (a *applier) makePlan(ctx context.Context, definitions []Definition, prune pruning) (p plan, err error) {
	existing, err := a.namesOrAll(ctx, nil)
	if err != nil {
		return nil, err
	}
	candidates, err := prune.candidates(existing)
	if err != nil {
		return nil, err
	}

	for _, wanted := range definitions {
		var current api.ConnectorInfo
		if slices.Contains(existing, wanted.Name) {
			if current, err = a.Worker.Connector(ctx, wanted.Name); err != nil {
				return nil, err
			}
		}
		if err := checkMasks(wanted, current.Config); err != nil {
			return nil, err
		}
		p = append(p, newStep(current.Config, wanted, a.checker.FindSecrets(ctx, wanted, Definition{Config: current.Config})))
	}

	described := p.names()
	for _, name := range candidates {
		if !slices.Contains(described, name) {
			p = append(p, step{Name: name, Operation: deleteConnector})
		}
	}
	return p, nil
}

// checkMasks returns an error if a definition has a mask that the worker has not made. Kafka Connect would take it for the secret.
func checkMasks(wanted Definition, current api.Config) error {
	for key, value := range wanted.Config {
		if value == connectapi.Hidden && !strings.Contains(current[key], connectapi.Hidden) && !providers.IsOwnText(key) {
			return exit.UsageErrorf("%s: %s is %s: write its value, or export the connector with --show-secrets", wanted.Name, key, value)
		}
	}
	return nil
}

// newStep compares a connector with its definition. current is nil if the connector does not exist.
func newStep(current api.Config, wanted Definition, secrets Secrets) step {
	st := step{
		Name:      wanted.Name,
		Operation: keepConnector,
		wanted:    wanted,
		secrets:   secrets,
	}

	wanted.Config = withShownNames(wanted.Config, current)
	masked := maskedByNames(wanted.Config)
	both := maps.Clone(wanted.Config)
	maps.Copy(both, current)
	shownOld, shownNew := secrets.hideInConfig(current), secrets.hideInConfig(wanted.Config)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		before, after := valueOf(current, key), valueOf(wanted.Config, key)
		isSame := before != nil && after != nil && *before == *after
		isMasked := before != nil && after != nil && !isSame && isMaskOf(*before, *after, masked[key])
		_, isInFile := st.wanted.Config[key]

		if isMasked || isSame && !isInFile { // the latter has a salt in its name
			st.Uncompared = append(st.Uncompared, key)
		} else if !isSame && key != nameKey {
			st.Changes = append(st.Changes, keyChange{providers.HideSalts(key), valueOf(shownOld, key), valueOf(shownNew, key)})
		}
	}

	if current == nil {
		st.Operation = createConnector
	} else if len(st.Changes) > 0 {
		st.Operation = updateConnector
	}
	return st
}

// withShownNames returns a configuration with the salts in its keys masked, where the worker shows them so.
func withShownNames(config, current api.Config) api.Config {
	renamed := api.Config{}
	for key, shownKey := range providers.MaskedNames(config) {
		if _, isShownSo := current[shownKey]; !isShownSo {
			shownKey = key
		}
		renamed[shownKey] = config[key]
	}
	return renamed
}

// isMaskOf reports whether a worker might show a value so. masked is the value as it is shown if its name tells that it is secret.
func isMaskOf(shown, value, masked string) bool {
	return shown == masked || shown == connectapi.Hidden && value != "" && !providerReference.MatchString(value)
}

func valueOf(config api.Config, key string) *string {
	if value, exists := config[key]; exists {
		return &value
	}
	return nil
}

// only returns the steps with one of the operations.
func (p plan) only(operations ...operation) plan {
	return slices.DeleteFunc(slices.Clone(p), func(st step) bool { return !slices.Contains(operations, st.Operation) })
}

// toSend returns the steps whose configurations are sent to the worker.
func (p plan) toSend() plan {
	return slices.DeleteFunc(slices.Clone(p), func(st step) bool {
		return st.Operation == deleteConnector || st.Operation == keepConnector && len(st.Uncompared) == 0
	})
}

// noteUncompared tells the user of the secrets that a plan can't compare.
func (a *applier) noteUncompared(p plan) {
	for _, st := range p {
		if len(st.Uncompared) > 0 {
			a.Notef("%s: not compared, since the worker shows no secrets: %s. Apply sends them, and the connector restarts "+
				"only if one differs", client.OneLine(st.Name), client.OneLine(strings.Join(st.Uncompared, ", ")))
		}
	}
}

func (p plan) differences() plan { return p.only(createConnector, updateConnector, deleteConnector) }

func (p plan) names() (names []string) {
	for _, st := range p {
		names = append(names, st.Name)
	}
	return names
}

// String returns the plan as people see it.
func (p plan) String() string {
	var text strings.Builder
	for _, st := range p {
		fmt.Fprintf(&text, "%s %s\n", st.Operation, client.OneLine(st.Name))
		for _, change := range st.Changes {
			if change.Old != nil {
				fmt.Fprintf(&text, "  - %s\n", client.OneLine(change.Key+" = "+*change.Old))
			}
			if change.New != nil {
				fmt.Fprintf(&text, "  + %s\n", client.OneLine(change.Key+" = "+*change.New))
			}
		}
	}
	return text.String()
}

func (a *applier) printPlan(p plan) error {
	if a.Format == client.TableFormat {
		return a.PrintText(p.String())
	}

	t := client.NewTable("NAME")
	for _, st := range p {
		t.Add(st.Name)
	}
	return a.Print(p, t)
}
