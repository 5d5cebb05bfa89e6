package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/rest/api"
)

type severity string

const (
	severityOK   severity = "ok"
	severityWarn severity = "warn"
	severityFail severity = "fail"
)

// finding is a result of validate or doctor.
type finding struct {
	Subject  string   `json:"subject"`
	Severity severity `json:"result"`
	Message  string   `json:"message"`

	harmlessKey string // the key, if the finding only says that Penstock does without it
}

// gatherHarmless replaces the findings about a connector's harmless keys by one, which comes last.
func gatherHarmless(connector string, findings []finding) (gathered []finding) {
	var keys []string
	for _, f := range findings {
		if f.harmlessKey != "" {
			keys = append(keys, f.harmlessKey)
		} else {
			gathered = append(gathered, f)
		}
	}

	if len(keys) > 0 {
		gathered = append(gathered, finding{Subject: connector, Severity: severityWarn, Message: api.HarmlessKeysWarning(keys)})
	}
	return gathered
}

// printFindings prints findings, and returns an error if one of them is a failure.
func (s *session) printFindings(findings []finding) error {
	t := newTable("SUBJECT", "RESULT", "MESSAGE")
	var failed []string
	for _, f := range findings {
		t.add(f.Subject, f.Severity, f.Message)
		if f.Severity == severityFail && !slices.Contains(failed, f.Subject) {
			failed = append(failed, f.Subject)
		}
	}

	if err := s.print(findings, t); err != nil || len(failed) == 0 {
		return err
	}
	return exitErrorf(exitFinding, "checks have failed for: %s", strings.Join(failed, ", "))
}

func (s *session) validateCommand() *cobra.Command {
	command := &cobra.Command{Use: "validate -f PATH", Short: "Have a worker check connectors; exit with 1 if one is invalid"}

	return s.withDefinitions(command, func(ctx context.Context, definitions []definition) error {
		var all []finding
		for _, d := range definitions {
			findings, err := s.validate(ctx, d)
			if err != nil {
				return err
			}
			if len(findings) == 0 {
				findings = []finding{{Subject: d.Name, Severity: severityOK, Message: "the configuration is valid"}}
			}
			all = append(all, findings...)
		}
		return s.printFindings(all)
	})
}

// validate returns the errors and warnings that the worker has for a connector.
func (s *session) validate(ctx context.Context, d definition) (findings []finding, err error) {
	secrets := s.findSecrets(ctx, d)
	add := func(severity severity, key string, messages ...string) {
		for _, message := range messages {
			if !strings.Contains(message, key) {
				message = key + ": " + message
			}
			findings = append(findings, finding{Subject: d.Name, Severity: severity, Message: secrets.hideInText(message)})
		}
	}

	result, err := s.worker.Validate(ctx, d.Config)
	if isInvalidConfig(err) {
		add(severityFail, "", err.Error())
	} else if err != nil {
		return nil, fmt.Errorf("validating %s: %w", d.Name, secrets.hideInError(err))
	}

	for _, item := range result.Configs {
		value := item.Value
		if value == nil {
			continue
		}

		add(severityFail, value.Name, value.Errors...)
		add(severityWarn, value.Name, value.Warnings...)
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
