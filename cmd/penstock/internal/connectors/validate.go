package connectors

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

// Severity says how serious a finding is.
type Severity string

const (
	SeverityOK   Severity = "ok"
	SeverityWarn Severity = "warn"
	SeverityFail Severity = "fail"
)

// Finding is a result of validate or doctor.
type Finding struct {
	Subject  string   `json:"subject"`
	Severity Severity `json:"result"`
	Message  string   `json:"message"`

	harmlessKey string // the key, if the finding only says that Penstock does without it
}

// GatherHarmless replaces the findings about a connector's harmless keys by one, which comes last.
func GatherHarmless(connector string, findings []Finding) (gathered []Finding) {
	var keys []string
	for _, f := range findings {
		if f.harmlessKey != "" {
			keys = append(keys, f.harmlessKey)
		} else {
			gathered = append(gathered, f)
		}
	}

	if len(keys) > 0 {
		gathered = append(gathered, Finding{Subject: connector, Severity: SeverityWarn, Message: api.HarmlessKeysWarning(keys)})
	}
	return gathered
}

// PrintFindings prints findings, and returns an error if one of them is a failure.
func (ch *Checker) PrintFindings(findings []Finding) error {
	t := client.NewTable("SUBJECT", "RESULT", "MESSAGE")
	var failed []string
	for _, f := range findings {
		t.Add(f.Subject, f.Severity, f.Message)
		if f.Severity == SeverityFail && !slices.Contains(failed, f.Subject) {
			failed = append(failed, f.Subject)
		}
	}

	if err := ch.Print(findings, t); err != nil || len(failed) == 0 {
		return err
	}
	return exit.Errorf(exit.Finding, "checks have failed for: %s", strings.Join(failed, ", "))
}

func (a *applier) validateCommand() *cobra.Command {
	command := &cobra.Command{Use: "validate -f PATH", Short: "Have a worker check connectors; exit with 1 if one is invalid"}

	return a.withDefinitions(command, func(ctx context.Context, definitions []Definition) error {
		var all []Finding
		for _, d := range definitions {
			findings, err := a.checker.Validate(ctx, d)
			if err != nil {
				return err
			}
			if len(findings) == 0 {
				findings = []Finding{{Subject: d.Name, Severity: SeverityOK, Message: "the configuration is valid"}}
			}
			all = append(all, findings...)
		}
		return a.checker.PrintFindings(all)
	})
}

// Validate returns the errors and warnings that the worker has for a connector.
func (ch *Checker) Validate(ctx context.Context, d Definition) (findings []Finding, err error) {
	secrets := ch.FindSecrets(ctx, d)
	add := func(severity Severity, key string, messages ...string) {
		for _, message := range messages {
			if !strings.Contains(message, key) {
				message = key + ": " + message
			}
			findings = append(findings, Finding{Subject: d.Name, Severity: severity, Message: secrets.HideInText(message)})
		}
	}

	result, err := ch.Worker.Validate(ctx, d.Config)
	if isInvalidConfig(err) {
		add(SeverityFail, "", err.Error())
	} else if err != nil {
		return nil, fmt.Errorf("validating %s: %w", d.Name, secrets.hideInError(err))
	}

	for _, item := range result.Configs {
		value := item.Value
		if value == nil {
			continue
		}

		add(SeverityFail, value.Name, value.Errors...)
		add(SeverityWarn, value.Name, value.Warnings...)
		if value.IsHarmless && len(value.Warnings) == 1 {
			findings[len(findings)-1].harmlessKey = value.Name
		}
	}
	return findings, nil
}

// isInvalidConfig reports whether a worker has refused a configuration as a whole. Some versions of Kafka Connect answer
// with 500 if they don't know its class.
func isInvalidConfig(err error) bool {
	answer, ok := errors.AsType[*api.Error](err)
	return ok && (answer.ErrorCode == http.StatusBadRequest || strings.Contains(answer.Message, "Failed to find any class"))
}
