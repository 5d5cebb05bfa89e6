package debezium

import (
	"cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/expression"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// scriptConfig has the keys that Filter and ContentBasedRouter share.
type scriptConfig struct {
	Language string `connect:"language,default=cel,suggest=cel|jsr223.groovy|jsr223.graal.js" doc:"Language of the expression. Of Groovy and JavaScript, only simple comparisons are taken."`
	Topics   string `connect:"topic.regex,format=regex,selects" doc:"If set, the records of other topics pass as they are."`
	OnNull   string `connect:"null.handling.mode,default=keep,suggest=keep|drop|evaluate" doc:"What happens to tombstones."`
	smt.Charged
}

type filterConfig struct {
	Condition string `connect:"condition,required,selects" doc:"The expression, such as value.op == 'u'."`
	scriptConfig
}

type contentRouterConfig struct {
	Expression string `connect:"topic.expression,required" doc:"The expression. If its result is null, the topic stays."`
	scriptConfig
}

func newFilter(cfg filterConfig) (smt.Transform, error) {
	condition, err := expression.Condition(expression.Language(cfg.Language), cfg.Condition)
	if err != nil {
		return nil, smt.Invalid("condition", cfg.Condition, err.Error())
	}
	return cfg.restrict(connectapi.RecordShape{MayDrop: true, MayFilter: true}, smt.Func(condition))
}

func newContentRouter(cfg contentRouterConfig) (smt.Transform, error) {
	topicOf, err := expression.Topic(expression.Language(cfg.Language), cfg.Expression)
	if err != nil {
		return nil, smt.Invalid("topic.expression", cfg.Expression, err.Error())
	}

	return cfg.restrict(smt.Routes(connectapi.SplitTopic), func(r *smt.Record) (bool, error) {
		topic, err := topicOf(r)
		if err != nil {
			return false, err
		}
		return true, r.SetTopic(topic)
	})
}

// restrict returns a transform that evaluates only the records which the configuration selects. shape is that
// after evaluate.
func (c scriptConfig) restrict(shape connectapi.RecordShape, evaluate smt.Func) (smt.Transform, error) {
	matches, err := smt.NewMatcher(c.Account, smt.Setting{Key: "topic.regex", Value: cmp.Or(c.Topics, "(?s).*")})
	if err != nil {
		return nil, err
	}

	if c.OnNull == "drop" {
		shape.MayDrop, shape.TombstonesDroppedBy = true, connectapi.Dropper{Transform: smt.Self}
	}
	apply := func(r *smt.Record) (bool, error) {
		if isMatch, err := matches.Get(r.Topic); !isMatch {
			return true, err
		}
		if r.Value.IsNull() && c.OnNull != "evaluate" {
			return c.OnNull == "keep", nil
		}
		return evaluate(r)
	}
	return smt.Shaped{Func: apply, Result: shape}, nil
}
