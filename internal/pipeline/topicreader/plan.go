package topicreader

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
)

// Plan returns what a task would send that started with the records of a state topic. It writes nothing.
func Plan(ctx context.Context, cfg Config, stored []plans.StoredRecord) (plan plans.SourcePlan, _ error) {
	k, err := newTask(cfg)
	if err != nil {
		return plan, err
	}
	defer k.Close()

	values := map[string][]byte{}
	for _, r := range stored {
		values[string(r.Key)] = r.Value
	}
	if err := k.restore(values); err != nil {
		return plan, err
	}
	for _, s := range k.streams {
		s.goOnFrom(s.checkpointAt(math.MaxInt64))
	}
	if err := k.refresh(ctx); err != nil {
		return plan, err
	}

	for _, s := range k.streams {
		if !s.isSelected() {
			continue
		}
		plan.Tables = append(plan.Tables, s.plan())
		if why := s.whyPartial(); why != "" {
			plan.Warnings = append(plan.Warnings, fmt.Sprintf("a new target can't get all rows of table %s: %s", s.Name, why))
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(k.unused)) {
		u, name := k.unused[topic], topic
		if _, isSelected := k.Settings.StreamOf(u.name); !isSelected { // patterns are about tables, and not about topics
			name = u.name.String()
		}
		plan.LeftOut = append(plan.LeftOut, plans.LeftOutTable{Name: name, Reason: u.reason})
	}
	for _, c := range k.status.Conditions() {
		plan.Warnings = append(plan.Warnings, c.Message)
	}

	if k.Spec.HasConnector && len(k.streams) == 0 {
		plan.Warnings = append(plan.Warnings, "the tables of a connector are known only when it has sent their first rows")
	}
	if k.Spec.HasConnector && k.Settings.HidesAnything() {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("the values that the rules hide rest in the connector's topics, %s*. "+
			"To keep them out, use the connector's own settings, such as column.exclude.list",
			topicspec.ConnectorPrefix(k.Spec.Prefix)))
	}
	return plan, nil
}

func (s *stream) plan() plans.PlannedTable {
	t := s.Plan(s.task.Settings)
	t.Topic, t.Size.Bytes = s.topic, -1
	for _, in := range s.inputs {
		for _, p := range in.partitions {
			t.Size.Rows += p.end - p.start
		}
	}

	if s.obstacle != nil {
		t.Problem = s.obstacle.Error()
	} else if s.needsLoad() && s.loaded > 0 {
		t.LoadReason = s.Load.Reason
	}
	return t
}
