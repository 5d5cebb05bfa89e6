package service

import (
	"context"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/worker/topics"
)

// resyncReplacedValues has the tables resynced in which an earlier release has replaced values, and removes the conditions about
// them. A topic may no longer have all rows, so the tables of such a source keep their conditions.
func (s *flowSet) resyncReplacedValues(ctx context.Context, p topics.Pipeline) error {
	if pipelinefile.KindOf(p.File).ReadsTopics() {
		return nil
	}

	for _, target := range s.observe(s.membersOf(p)).Targets {
		status, _ := s.herder.Status(target.Connector) // a connector that does not exist yet has no conditions
		signals, codes := control.ResyncsForReplacedValues(target, status.Conditions)
		if err := s.signal(ctx, p, signals...); err != nil {
			return err
		}

		for _, code := range codes {
			if err := s.herder.AcknowledgeConditions(ctx, target.Connector, code); err != nil {
				return err
			}
		}
	}
	return nil
}
