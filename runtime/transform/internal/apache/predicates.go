package apache

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type filterConfig struct{ connectapi.RawConfig }

func newFilter(cfg filterConfig) (smt.Transform, error) {
	// Debezium's class has the same short name. Taking one for the other would drop every record.
	if condition, ok := cfg.Raw["condition"]; ok {
		return nil, smt.Invalid("condition", condition,
			"Kafka's Filter takes a predicate; for a condition, set the type io.debezium.transforms.Filter")
	}
	drop := func(*smt.Record) (bool, error) { return false, nil }
	return smt.Shaped{Func: drop, Result: connectapi.RecordShape{MayDrop: true, MayFilter: true}}, nil
}

type hasHeaderKeyConfig struct {
	Name string `connect:"name,required" doc:"Name of the header."`
}

func newHasHeaderKey(cfg hasHeaderKeyConfig) (smt.Predicate, error) {
	if cfg.Name == "" {
		return nil, smt.Empty("name")
	}
	return func(r *smt.Record) (bool, error) {
		_, ok := r.Header(cfg.Name)
		return ok, nil
	}, nil
}

func newRecordIsTombstone(struct{}) (smt.Predicate, error) {
	return func(r *smt.Record) (bool, error) { return r.Value.IsNull(), nil }, nil
}

type topicNameMatchesConfig struct {
	Pattern string `connect:"pattern,required,format=regex" doc:"Regular expression for the whole name of the topic."`
	smt.Charged
}

func newTopicNameMatches(cfg topicNameMatchesConfig) (smt.Predicate, error) {
	if cfg.Pattern == "" {
		return nil, smt.Empty("pattern")
	}
	matches, err := smt.NewMatcher(cfg.Account, smt.Setting{Key: "pattern", Value: cfg.Pattern})
	if err != nil {
		return nil, err
	}
	return func(r *smt.Record) (bool, error) { return matches.Get(r.Topic) }, nil
}
