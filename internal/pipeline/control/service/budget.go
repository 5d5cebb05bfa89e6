package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/rest/api"
)

const retentionKey = "retention.ms"

// retentions is what a flow knows about the retention of its topics.
type retentions struct {
	isLifted map[string]bool // on the bundled broker, by topic

	// On a Kafka cluster, these are about the topic with the oldest waiting change.
	topic  string
	period time.Duration // 0: there is no limit
	readAt time.Time

	barrierAt time.Time // see needsBarrier
}

// needsBarrier reports whether the targets should commit the changes that they hold back, since the oldest has used up much of the
// retention. That change may also wait for a target that is away, so the answer is yes at most five times in a period.
func (r *retentions) needsBarrier(usedRatio float64, now time.Time) bool {
	const maxUsedRatio, perPeriod = 0.4, 5
	if usedRatio <= maxUsedRatio || now.Sub(r.barrierAt) < r.period/perPeriod {
		return false
	}
	r.barrierAt = now
	return true
}

// waitingBytes returns the size of the waiting changes of all flows. The caller holds s.mu.
func (s *flowSet) waitingBytes() (bytes int64) {
	for _, f := range s.flows {
		bytes += f.pacing.Usage.Bytes
	}
	return bytes
}

// budgetFor returns the budget as a flow sees it that has just been measured. The caller holds s.mu.
func (s *flowSet) budgetFor(own *flow, observed control.Flow, measured control.Backlogs) control.Budget {
	var others []control.Usage
	for _, f := range s.flows {
		if f != own {
			others = append(others, f.pacing.Usage)
		}
	}

	if budget := control.BudgetOf(observed, measured, others); budget.Bytes > 0 {
		s.budget = budget.Bytes
	}
	return control.Budget{Bytes: s.budget, Others: others}
}

// backlogOf returns how much of the budget is used, for the status of a flow.
func (s *flowSet) backlogOf(source string) api.PipelineBacklog {
	s.mu.Lock()
	defer s.mu.Unlock()

	f := s.flows[source]
	switch {
	case f == nil:
		return api.PipelineBacklog{}
	case !s.hasBundledBroker || s.budget == 0:
		return f.backlog
	}
	return api.PipelineBacklog{
		Bytes:       f.pacing.Usage.Bytes,
		BudgetBytes: s.budget,
		UsedRatio:   float64(s.waitingBytes()) / float64(s.budget),
		LeftMillis:  s.trend.TimeUntil(s.budget).Milliseconds(),
	}
}

// liftRetention keeps the bundled broker from deleting by their age the changes that a table with past rows needs. The
// budget bounds those. A retention that a user has given to a topic stays.
func (s *flowSet) liftRetention(ctx context.Context, f *flow, flow control.Flow, backlogs control.Backlogs) error {
	const maxTopics = 500 // in one pass
	names := slices.DeleteFunc(control.TopicsWithPastRows(flow), func(topic string) bool {
		_, exists := backlogs.Topics[topic]
		return !exists || f.retentions.isLifted[topic]
	})
	for topic := range backlogs.Connector.Topics {
		if !f.retentions.isLifted[topic] {
			names = append(names, topic)
		}
	}
	if names = names[:min(len(names), maxTopics)]; len(names) == 0 {
		return nil
	}

	described, err := s.admin.DescribeTopicConfigs(ctx, names...)
	if err != nil {
		return fmt.Errorf("reading the retention of its topics: %w", err)
	}
	var withDefault []string
	for _, topic := range described {
		if retention := retentionOf(topic); retention != nil && retention.Source != kmsg.ConfigSourceDynamicTopicConfig {
			withDefault = append(withDefault, topic.Name)
		}
	}

	if len(withDefault) > 0 {
		results, err := s.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: retentionKey, Value: new("-1")}}, withDefault...)
		for _, result := range results {
			err = errors.Join(err, result.Err)
		}
		if err != nil {
			return fmt.Errorf("lifting the retention of its topics: %w", err)
		}
	}

	if f.retentions.isLifted == nil {
		f.retentions.isLifted = map[string]bool{}
	}
	for _, name := range names {
		f.retentions.isLifted[name] = true
	}
	return nil
}

func retentionOf(topic kadm.ResourceConfig) *kadm.Config {
	if i := slices.IndexFunc(topic.Configs, func(c kadm.Config) bool { return c.Key == retentionKey }); i >= 0 {
		return &topic.Configs[i]
	}
	return nil
}

// measureRetention compares the age of a flow's oldest waiting change with the retention of its topic on a Kafka cluster. It
// returns their ratio.
func (s *flowSet) measureRetention(ctx context.Context, f *flow) (usedRatio float64) {
	const minAge, rereadAfter = 10 * time.Second, time.Minute
	s.mu.Lock()
	topic, at := f.lags.Oldest()
	s.mu.Unlock()

	r, age := &f.retentions, time.Since(at)
	isWaiting := topic != "" && age >= minAge
	if isWaiting && (topic != r.topic || time.Since(r.readAt) > rereadAfter) {
		r.topic, r.period, r.readAt = topic, s.readRetention(ctx, topic), time.Now()
	}

	var backlog api.PipelineBacklog
	if isWaiting && r.period > 0 {
		backlog.RetentionMillis, backlog.UsedRatio = r.period.Milliseconds(), float64(age)/float64(r.period)
		backlog.LeftMillis = max(r.period-age, time.Second).Milliseconds()
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	f.backlog = backlog
	return backlog.UsedRatio
}

// readRetention returns for how long a topic keeps its records. It returns 0 if there is no limit, or if the cluster
// does not say.
func (s *flowSet) readRetention(ctx context.Context, topic string) time.Duration {
	const longest = 100 * 365 * 24 * time.Hour
	described, err := s.admin.DescribeTopicConfigs(ctx, topic)
	if err != nil || len(described) == 0 || retentionOf(described[0]) == nil {
		s.log.Debug("the retention of a topic can't be read", "topic", topic, "error", err)
		return 0
	}

	millis, _ := strconv.ParseInt(retentionOf(described[0]).MaybeValue(), 10, 64)
	return time.Duration(min(max(millis, 0), longest.Milliseconds())) * time.Millisecond
}

var (
	pipelineBacklog = prometheus.NewDesc("penstock_pipeline_backlog_bytes",
		"Size of the changes that wait for the targets of a pipeline on the bundled broker.", []string{"pipeline"}, nil)
	pipelineBudgetUsed = prometheus.NewDesc("penstock_pipeline_backlog_budget_used_ratio",
		"Part of the budget that the waiting changes of all pipelines use. On a Kafka cluster, the age of this "+
			"pipeline's oldest waiting change, divided by the retention of its topic.",
		[]string{"pipeline"}, nil)
)

func collectBacklog(values chan<- prometheus.Metric, status api.PipelineStatus) {
	values <- gauge(pipelineBudgetUsed, status.Backlog.UsedRatio, status.Name)
	if status.Backlog.BudgetBytes > 0 {
		values <- gauge(pipelineBacklog, float64(status.Backlog.Bytes), status.Name)
	}
}
