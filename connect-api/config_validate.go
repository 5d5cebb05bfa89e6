package connectapi

import (
	"context"
	"errors"
	"net"
)

// ConfigValue is the result of the validation of one key.
type ConfigValue struct {
	Name        string
	Value       any // parsed; nil if it is null or wrong
	Errors      []string
	Warnings    []string
	Recommended []string // values that a form offers
	Visible     bool     // a form shows the key
}

// Finding is what a connector has found out about a key beyond its definition.
type Finding struct {
	Key         string // empty: the finding concerns the whole configuration
	Errors      []string
	Warnings    []string
	Recommended []string
	Hidden      bool // a form does not show the key

	// IsUnreachable is set if the only cause of the errors is that the other system is away. A connector that exists may be
	// reconfigured all the same; see [AffectsConnection].
	IsUnreachable bool
}

// Validate returns the result for every defined key, in the order of the keys.
func (d *ConfigDef) Validate(values map[string]string) []ConfigValue {
	results := make([]ConfigValue, len(d.keys))
	parsed := make(map[string]any, len(d.keys))
	for i := range d.keys {
		key := &d.keys[i]
		value, err := key.valueIn(values)
		parsed[key.Name] = value
		results[i] = ConfigValue{Name: key.Name, Value: value, Visible: true}
		if problem, isProblem := errors.AsType[*ConfigProblem](err); isProblem && d.phrase != nil {
			problem.name = d.phrase(problem.Key)
		}
		if err != nil {
			results[i].Value, results[i].Errors = nil, []string{err.Error()}
		}
	}

	// These functions need the values of all keys.
	for i := range d.keys {
		key := &d.keys[i]
		switch {
		case key.Recommend != nil:
			results[i].Recommended = key.Recommend(parsed)
		case len(key.OneOf) > 0:
			results[i].Recommended = key.OneOf
		default:
			results[i].Recommended = key.Suggested
		}
		if key.Visible != nil {
			results[i].Visible = key.Visible(parsed)
		}
	}
	return results
}

// Findings returns what Validate has found, without what is the same for every configuration. A plugin sends the
// findings to the worker, which knows the definition.
func (d *ConfigDef) Findings(values map[string]string) []Finding {
	var findings []Finding
	for i, result := range d.Validate(values) {
		f := Finding{Key: result.Name, Errors: result.Errors, Hidden: !result.Visible}
		if d.keys[i].Recommend != nil {
			f.Recommended = result.Recommended
		}
		if len(f.Errors) > 0 || f.Hidden || len(f.Recommended) > 0 {
			findings = append(findings, f)
		}
	}
	return findings
}

// ConfigWarning can be returned by a Validate function, alone or joined with errors. It is shown to the user, but the
// configuration is accepted.
type ConfigWarning struct {
	Key  string
	Text string
}

func (w *ConfigWarning) Error() string {
	return w.Text
}

// FindingsOf returns the findings that an error of a Validate function stands for. The error may join several. Each
// [ConfigError], [ConfigProblem] and [ConfigWarning] becomes a finding. If there is any other error, FindingsOf returns
// it, because the validation itself has failed. See [IsUnreachable] for a ConfigError that only means an outage.
func FindingsOf(err error) ([]Finding, error) {
	if err == nil {
		return nil, nil
	}

	if joined := joinedErrors(err); joined != nil {
		var all []Finding
		for _, e := range joined {
			findings, otherErr := FindingsOf(e)
			if otherErr != nil {
				if errors.Unwrap(err) != nil {
					return nil, err // with the text that was put around the joined errors
				}
				return nil, otherErr
			}
			all = append(all, findings...)
		}
		return all, nil
	}

	if warning, ok := errors.AsType[*ConfigWarning](err); ok {
		return []Finding{{Key: warning.Key, Warnings: []string{warning.Text}}}, nil
	}
	if problem, ok := errors.AsType[*ConfigProblem](err); ok {
		return []Finding{{Key: problem.Key, Errors: []string{problem.Error()}}}, nil
	}
	if e := AsError(err); e.Kind == Config {
		return []Finding{{Key: e.Key, Errors: []string{e.Error()}, IsUnreachable: IsUnreachable(err)}}, nil
	}
	return nil, err
}

// IsUnreachable reports whether an error means that another system is away. That is so if it wraps a
// [NotConnectedError], a failure to open a network connection, or the end of a deadline.
func IsUnreachable(err error) bool {
	for e, ok := errors.AsType[*Error](err); ok; e, ok = errors.AsType[*Error](e.Err) {
		if e.Kind == NotConnected {
			return true
		}
	}

	netErr, isOfNetwork := errors.AsType[*net.OpError](err)
	return isOfNetwork && netErr.Op == "dial" || errors.Is(err, context.DeadlineExceeded)
}

// joinedErrors returns the errors that err joins, even if the join was wrapped. It returns nil if there is no join, or if
// the join is only the cause of one [Error] or [ConfigProblem].
func joinedErrors(err error) []error {
	for ; err != nil; err = errors.Unwrap(err) {
		switch e := err.(type) { //nolint:errorlint // the loop unwraps
		case *Error, *ConfigProblem:
			return nil
		case interface{ Unwrap() []error }:
			return e.Unwrap()
		}
	}
	return nil
}
