package transform

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// maxAliases is how many names a list of transforms or predicates may hold.
const maxAliases = 100

// Problem is a wrong key in the configuration of a chain.
type Problem struct {
	Key string
	Err error
}

func (p *Problem) Error() string { return p.Err.Error() }

// Unwrap returns the cause.
func (p *Problem) Unwrap() error { return p.Err }

// New returns the chain of a connector's configuration. It reads the keys transforms, transforms.<alias>.*, predicates
// and predicates.<alias>.*. The error joins a [*Problem] for everything that is wrong.
func New(cfg map[string]string) (*Chain, error) { return NewCharged(cfg, nil) }

// NewCharged is like New, for a chain whose caches are charged to an account. See [MemorySize] for the rest.
func NewCharged(cfg map[string]string, account *budget.Account) (*Chain, error) {
	return readChain(context.Background(), cfg, account)
}

// maxCompileTime is how long [Check] takes before it gives up. Usual chains take milliseconds.
const maxCompileTime = 10 * time.Second

// Check returns the error of [New]. It also refuses a chain that takes long to make, as each of its tasks would have to. When
// ctx ends, it leaves out the remaining transforms and predicates.
func Check(ctx context.Context, cfg map[string]string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, maxCompileTime, fmt.Errorf(
		"those before it took more than %s to compile: use fewer, or simpler expressions", maxCompileTime))
	defer cancel()

	_, err := readChain(ctx, cfg, nil)
	return err
}

func readChain(ctx context.Context, cfg map[string]string, account *budget.Account) (*Chain, error) {
	r := &configReader{
		cfg:        cfg,
		account:    account,
		predicates: map[string]smt.Predicate{},
		matchers:   map[string]*smt.Cache[string, bool]{},
	}
	for _, alias := range r.aliases("predicates") {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("predicate %s was not checked: %w", alias, context.Cause(ctx))
		}
		r.predicates[alias] = configure(r, predicates(), alias)
	}

	chain := &Chain{}
	for _, alias := range r.aliases("transforms") {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("transform %s was not checked: %w", alias, context.Cause(ctx))
		}
		s := step{alias: alias}
		s.transform, s.watches = configure(r, transforms(), alias), r.topicWatches(alias)
		s.predicate, s.isNegated = r.predicateOf(alias)
		s.selection = r.selectionOf(alias, s.isNegated)
		if t, isInterested := s.transform.(interface{ Bypassed(*Record) }); isInterested {
			s.bypassed = t.Bypassed
		}
		chain.steps = append(chain.steps, s)
	}

	if len(r.problems) > 0 {
		return nil, errors.Join(r.problems...)
	}
	for i := range chain.steps {
		chain.steps[i].truncations = chain.steps[i].roleForTruncations()
	}
	chain.keys = r.keyWatch(chain.steps)
	return chain, nil
}

// configReader reads a configuration and collects its problems.
type configReader struct {
	cfg        map[string]string
	account    *budget.Account
	predicates map[string]smt.Predicate            // by alias; nil for one that has a problem
	matchers   map[string]*smt.Cache[string, bool] // by key, see matcherOf
	problems   []error
}

func (r *configReader) value(key string) string { return strings.TrimSpace(r.cfg[key]) }

func (r *configReader) addProblem(key string, err error) {
	r.problems = append(r.problems, &Problem{Key: key, Err: err})
}

func (r *configReader) refuse(key, reason string) {
	r.addProblem(key, &connectapi.ConfigProblem{Key: key, Value: cmp.Or(r.value(key), "null"), Reason: reason})
}

// aliases reads a list of unique names.
func (r *configReader) aliases(key string) []string {
	if n := strings.Count(r.cfg[key], ",") + 1; n > maxAliases {
		r.addProblem(key, fmt.Errorf("configuration %s names %d, and at most %d are allowed", key, n, maxAliases))
		return nil
	}

	var aliases []string
	for alias := range strings.SplitSeq(r.cfg[key], ",") {
		alias = strings.TrimSpace(alias)
		if slices.Contains(aliases, alias) {
			r.refuse(key, alias+" is named twice")
		} else if alias != "" {
			aliases = append(aliases, alias)
		}
	}
	return aliases
}

// configure returns the transform or the predicate with an alias, or notes what is wrong with it.
func configure[T any](r *configReader, c catalog[T], alias string) (instance T) {
	prefix := c.listKey + "." + alias + "."
	if r.value(prefix+"plugin.version") != "" {
		r.refuse(prefix+"plugin.version", c.listKey+" are built in and have no versions to choose from; remove this setting")
	}

	name := r.value(prefix + "type")
	class, ok := c.find(name)
	if !ok {
		r.refuse(prefix+"type", c.explainUnknown(name))
		return instance
	}

	keys := r.keysUnder(prefix)
	for key, value := range keys {
		if limit := maxBytesOf(key); len(value) > limit {
			r.addProblem(prefix+key, fmt.Errorf("configuration %s%s is longer than %d bytes", prefix, key, limit))
			return instance
		}
	}

	instance, err := class.New(keys, smt.Task{Account: r.account})
	findings, otherErr := connectapi.FindingsOf(err)
	for _, finding := range findings {
		for _, text := range finding.Errors {
			r.addProblem(prefix+finding.Key, fmt.Errorf("%s %s: %s", c.kind, alias, text))
		}
	}
	if otherErr != nil {
		r.addProblem(prefix+"type", fmt.Errorf("%s %s: %w", c.kind, alias, otherErr))
	}
	return instance
}

// predicateOf returns the predicate of a transform, or nil.
func (r *configReader) predicateOf(alias string) (predicate smt.Predicate, isNegated bool) {
	predicateKey, negateKey := "transforms."+alias+".predicate", "transforms."+alias+".negate"
	name, negate := r.value(predicateKey), strings.ToLower(r.value(negateKey))
	predicate, isKnown := r.predicates[name]
	_, hasKey := r.cfg[predicateKey]

	switch {
	case hasKey && name == "":
		r.refuse(predicateKey, "it is empty; remove the setting if the transform is meant for all records")
	case negate != "" && negate != "true" && negate != "false":
		r.refuse(negateKey, "Expected value to be either true or false")
	case name == "" && negate == "true":
		r.refuse(negateKey, "there is no "+predicateKey+" to negate")
	case name != "" && !isKnown:
		r.refuse(predicateKey, "no predicate of this name in the setting predicates")
	}
	return predicate, negate == "true"
}

// keysUnder returns the keys that have a prefix, without it.
func (r *configReader) keysUnder(prefix string) map[string]string {
	keys := map[string]string{}
	for key, value := range r.cfg {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			keys[rest] = value
		}
	}
	return keys
}

// maxBytesOf returns how long a setting may be. Those that are repeated in the names which a transform makes must be short.
func maxBytesOf(key string) int {
	for _, suffix := range []string{"format", "replacement", "delimiter", "prefix"} {
		if strings.HasSuffix(key, suffix) {
			return maxPatternBytes
		}
	}
	return maxSettingBytes
}
