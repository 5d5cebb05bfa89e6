package apache

import (
	"errors"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/dateformat"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type regexRouterConfig struct {
	Regex       string `connect:"regex,required,format=regex" doc:"Regular expression for the whole name of the topic."`
	Replacement string `connect:"replacement,required" doc:"The new name, in which $1 or ${name} stands for a group."`
	smt.Charged
}

func newRegexRouter(cfg regexRouterConfig) (smt.Transform, error) {
	topics, err := smt.NewRenamer(cfg.Account,
		smt.Setting{Key: "regex", Value: cfg.Regex},
		smt.Setting{Key: "replacement", Value: cfg.Replacement},
	)
	if err != nil {
		return nil, err
	}

	rename := func(r *smt.Record) (bool, error) {
		topic, err := topics.Get(r.Topic)
		if err != nil {
			return false, err
		}
		return true, r.SetTopic(topic.Name)
	}
	return smt.Shaped{Func: rename, Result: smt.Renames(cfg.Regex, cfg.Replacement)}, nil
}

type timestampRouterConfig struct {
	Topic  string `connect:"topic.format,default=${topic}-${timestamp}" doc:"The new name of the topic."`
	Format string `connect:"timestamp.format,default=yyyyMMdd" doc:"Pattern of Java's SimpleDateFormat. Times are in UTC."`
	smt.Charged
}

type timestampRouter struct {
	format *dateformat.Format
	pieces *smt.Cache[string, []string] // for each topic, the text of the new name around the timestamps

	name     []byte
	lastName string // saves an allocation while the name stays the same
}

func newTimestampRouter(cfg timestampRouterConfig) (smt.Transform, error) {
	format, err := dateformat.Compile(cfg.Format)
	if err != nil {
		return nil, smt.Invalid("timestamp.format", cfg.Format, err.Error())
	}

	pieces := smt.NewCache(cfg.Account, func(topic string) ([]string, error) {
		return strings.Split(strings.ReplaceAll(cfg.Topic, "${topic}", topic), "${timestamp}"), nil
	})
	return &timestampRouter{format: format, pieces: pieces}, nil
}

// Shape implements [smt.Shaper].
func (t *timestampRouter) Shape() connectapi.RecordShape {
	return smt.Routes(connectapi.SplitTopicByTime)
}

func (t *timestampRouter) Apply(r *smt.Record) (bool, error) {
	if r.Millis == connectapi.NoTime {
		return false, errors.New("the record has no timestamp; if its source sets none, use TimestampRouter in the sink")
	}
	pieces, err := t.pieces.Get(r.Topic)
	if err != nil {
		return false, err
	}

	t.name = append(t.name[:0], pieces[0]...)
	for _, piece := range pieces[1:] {
		t.name = append(t.format.Append(t.name, r.Millis), piece...)
	}

	if string(t.name) != t.lastName {
		t.lastName = string(t.name)
	}
	return true, r.SetTopic(t.lastName)
}
