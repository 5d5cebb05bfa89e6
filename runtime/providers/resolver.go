package providers

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/audit"
)

// Resolver resolves the configurations of connectors. It is safe for concurrent use.
type Resolver struct {
	Providers *Providers // may be nil
	Keyring   *Keyring   // may be nil
	Access    *access.Store

	// PrivatePaths are files and folders that no connector's reference may read, whatever its provider allows.
	PrivatePaths []string

	owner *access.Session // nil: the connector has none
}

// OwnedBy returns a resolver that reads only the secrets that a session may read at the time.
func (r Resolver) OwnedBy(owner *access.Session) Resolver {
	r.owner = owner
	return r
}

// Resolve is like [Providers.Resolve] for the configuration of a connector or of one of its tasks. It also opens sealed
// secrets, and notes in the audit log which secrets it reads. keys are those of the plugin, and may be nil.
func (r Resolver) Resolve(connector string, cfg map[string]string, keys *connectapi.ConfigDef) (*Resolved, error) {
	session := cmp.Or(r.owner, r.Access.ConnectorSession(connector, access.Identity{}))
	return r.resolve(connector, cfg, keys, func(secret string) { session.Record(audit.Secret, "secret:"+secret, "") })
}

// HasChanged reports whether a reference has another value by now than in an earlier result of Resolve.
func (r Resolver) HasChanged(connector string, earlier *Resolved) (bool, error) {
	now, err := r.resolve(connector, earlier.raw, nil, func(string) {})
	return err == nil && !maps.Equal(now.Values, earlier.Values), err
}

func (r Resolver) resolve(
	connector string, cfg map[string]string, keys *connectapi.ConfigDef, onRead func(secret string),
) (*Resolved, error) {
	const maxFailures = 10 // each can be a slow call to another server
	failures := 0
	resolved, err := r.Providers.resolveWithinLimits(cfg, func(key string, ref Reference) (string, error) {
		if ref.Provider == sealedProvider {
			prefix, _, _ := strings.Cut(key, saltMarker)
			return r.Keyring.open(connector, prefix, fmt.Sprintf("${%s:%s:%s}", ref.Provider, ref.Path, ref.Key))
		}

		if failures >= maxFailures {
			return "", fmt.Errorf("it was not read, since %d others have failed", failures)
		}
		value, err := r.read(ref)
		if err != nil {
			failures++
			return "", err
		}
		onRead(ref.Secret())
		return value, nil
	})

	problems := []error{err}
	if joined, isJoined := err.(interface{ Unwrap() []error }); isJoined {
		problems = joined.Unwrap()
	}
	for key := range cfg {
		if prefix, sealedSalt, _ := strings.Cut(key, saltMarker); sealedReference.MatchString(sealedSalt) {
			salt, err := r.Keyring.open(connector, prefix, sealedSalt)
			if err != nil {
				problems = append(problems, &UnresolvedError{Key: HideSalts(key), Reference: connectapi.Hidden, Err: err})
				continue
			}
			resolved.Values[prefix+saltMarker+salt] = resolved.Values[key]
			delete(resolved.Values, key)
		}
	}

	resolved.noteLiterals(keys)
	return resolved, errors.Join(problems...)
}

// read returns the value of a reference, if connectors may read it.
func (r Resolver) read(ref Reference) (string, error) {
	const maxBytes = 1000 // a reference is repeated in the place of its value
	if len(ref.Path)+len(ref.Key) > maxBytes {
		return "", fmt.Errorf("its path and its key have more than %d bytes", maxBytes)
	}

	provider := r.Providers.byName[ref.Provider]
	if limit := provider.missingLimit(); limit != "" && !r.Access.IsOpen() {
		return "", fmt.Errorf("there are users, so connectors may use only providers that are limited: "+
			"set %s.%s.param.%s in the worker's configuration", KeyPrefix, ref.Provider, limit)
	}

	file := ""
	switch provider.(type) {
	case fileProvider:
		file = ref.Path
	case directoryProvider:
		file = filepath.Join(ref.Path, ref.Key)
	}
	if file != "" && IsInside(file, r.PrivatePaths) {
		return "", fmt.Errorf("%s belongs to the server's own data, which connectors can't read", file)
	}
	if err := r.checkOwner(ref, file); err != nil {
		return "", err
	}
	return provider.get(ref.Path, ref.Key)
}

// checkOwner returns an error unless the connector's owner may read a secret. file is empty if it is in none.
func (r Resolver) checkOwner(ref Reference, file string) error {
	if r.owner == nil {
		return nil
	}
	if err := r.owner.CheckOwner(); err != nil {
		return err
	}
	if err := r.owner.Require(access.Read, access.Secret, ref.Secret()); err != nil || file == "" {
		return err
	}

	for _, rule := range r.owner.Denials(access.Read, access.Secret) {
		if isDeniedFile(file, rule) {
			return fmt.Errorf("the ACL %s denies the file that %s leads to: %w", rule.ID(), file, access.ErrDenied)
		}
	}
	return nil
}

// Restore makes the task configurations that a plugin has derived from a connector's fit to be stored: it puts the
// references back, and seals secrets if the connector's were sealed.
func (r Resolver) Restore(
	connector string, from *Resolved, tasks []map[string]string, keys *connectapi.ConfigDef,
) ([]map[string]string, error) {
	tasks = from.Restore(tasks)
	if HasSealed(from.raw) {
		for i, task := range tasks {
			tasks[i] = r.Keyring.Seal(connector, task, keys)
			for key, value := range tasks[i] {
				if value != from.raw[key] && from.hasLiteralIn(value) {
					seal := func(text string) string { return r.Keyring.seal(connector, key, text) }
					tasks[i][key] = r.Providers.replaceLiterals(value, seal)
				}
			}
		}
	}

	// A plugin may put a reference together from parts. Nobody's right to read that was checked.
	checked := r.Providers.References(from.raw)
	for _, task := range tasks {
		for _, ref := range r.Providers.References(task) {
			if !slices.Contains(checked, ref) && !r.Access.IsOpen() {
				return nil, fmt.Errorf("a task refers to the secret %s, but the connector's configuration does not", ref.Secret())
			}
		}
	}
	return tasks, nil
}

func (r *Resolved) hasLiteralIn(text string) bool {
	return slices.ContainsFunc(r.literalTexts, func(t resolvedText) bool { return strings.Contains(text, t.text) })
}
