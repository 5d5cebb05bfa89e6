package service

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/topics"
)

// skipWaiting makes some targets ignore the records that the topics of some tables have now. Other targets still get them.
func (e *editor) skipWaiting(ctx context.Context, before topics.Pipeline, flow control.Flow, request api.PipelineRequest) error {
	tables, targets, err := selectIn(flow, request)
	if err != nil {
		return err
	}

	after := before
	after.Connectors = maps.Clone(before.Connectors)
	for _, target := range targets {
		var names []string
		for _, table := range tables {
			state := target.Tables[table.Topic].State
			isHalted := state == connectapi.TableFailed || state == connectapi.TablePaused
			isNamed := len(request.Tables) > 0 &&
				(len(request.Targets) > 0 || state != connectapi.TableStreaming || target.IsUnreachable)
			if flow.Keeps(target, table) && (isHalted || isNamed) {
				names = append(names, table.Topic)
			}
		}
		if len(names) == 0 {
			continue
		}

		after.Connectors[target.Connector], err = e.withSkips(ctx, target, before.Connectors[target.Connector], names)
		if err != nil {
			return err
		}
		e.log.Warn("waiting changes are given up", "pipeline", before.File.Name, "target", target.Name, "tables", len(names))
	}
	return e.store(ctx, before, after)
}

// withSkips returns the configuration of a target's sink that ignores the present records of some topics.
func (e *editor) withSkips(
	ctx context.Context, target control.Side, config map[string]string, names []string,
) (map[string]string, error) {
	details, detailsErr := e.admin.ListTopics(ctx, names...)
	ends, endsErr := e.admin.ListEndOffsets(ctx, names...)
	offsets, err := e.admin.FetchOffsets(ctx, groupOf(target.Connector))
	if errors.Is(err, kerr.GroupIDNotFound) {
		err = nil
	}
	if err := errors.Join(detailsErr, endsErr, err); err != nil {
		return nil, fmt.Errorf("finding the changes that wait for target %s: %w", target.Name, err)
	}

	skips, committed := map[string]streamspec.Skip{}, map[string]int64{}
	ends.Each(func(end kadm.ListedOffset) {
		if end.Err == nil { // a table that has sent nothing has no topic
			skips[end.Topic] = streamspec.Skip{History: kafka.TopicID(details[end.Topic].ID), Before: end.Offset}
		}
	})
	offsets.Each(func(o kadm.OffsetResponse) { committed[o.Topic] = o.At })

	config, err = control.WithSkips(config, skips, committed)
	if err != nil {
		return nil, errs.Errorf(errs.Invalid, "In target %s, %v", target.Name, err)
	}
	return config, nil
}
