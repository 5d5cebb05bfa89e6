package service

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/runtime/kafka"
)

const (
	searchTimeout         = 2 * time.Second
	searchWarningInterval = 10 * time.Minute
	searchFetchBytes      = 2 << 20
)

// measureLags updates the lags of a flow's tables.
func (s *flowSet) measureLags(ctx context.Context, f *flow, observed control.Flow, backlogs control.Backlogs, at time.Time) {
	find := func(target string, searches map[string]control.Search) map[string]control.Finding {
		findings, err := s.findChanges(ctx, target, searches)
		if err != nil && ctx.Err() == nil && time.Since(f.warnedAt) > searchWarningInterval {
			f.warnedAt = time.Now()
			s.log.Warn("the topics of a pipeline can't be read, so their lag is estimated", "connector", observed.Source.Connector, "error", err)
		}
		return findings
	}
	lags := control.MeasureLags(s.lagsOf(observed.Source.Connector), observed, backlogs, at, find)

	s.mu.Lock()
	defer s.mu.Unlock()
	f.lags = lags
}

func (s *flowSet) lagsOf(source string) control.Lags {
	s.mu.Lock()
	defer s.mu.Unlock()

	if f := s.flows[source]; f != nil {
		return f.lags
	}
	return control.Lags{}
}

// findChanges reads the topics for a [control.Finder]. After an error it returns what it has found so far.
func (s *flowSet) findChanges(
	ctx context.Context, target string, searches map[string]control.Search,
) (map[string]control.Finding, error) {
	if s.clients == nil {
		return nil, errors.New("the worker has no client for them")
	}
	starts := map[string]map[int32]kgo.Offset{}
	for topic, search := range searches {
		starts[topic] = map[int32]kgo.Offset{0: kgo.NewOffset().At(search.From)}
	}
	client, err := s.clients.Internal("lag",
		kgo.ConsumePartitions(starts),
		kgo.FetchMaxBytes(searchFetchBytes),
		kgo.KeepControlRecords()) // the last record may be one
	if err != nil {
		return nil, err
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	findings, ended := map[string]control.Finding{}, map[string]bool{}
	for len(ended) < len(searches) && ctx.Err() == nil {
		fetches := kafka.Poll(ctx, client, 0)
		var done []string
		fetches.EachRecord(func(r *kgo.Record) {
			if ended[r.Topic] {
				return
			}
			finding := examine(r, target)
			if findings[r.Topic] = finding; !finding.Time.IsZero() || finding.Next >= searches[r.Topic].End {
				ended[r.Topic], done = true, append(done, r.Topic)
			}
		})
		if err := fetches.Err(); err != nil && fetches.NumRecords() == 0 {
			return findings, err
		}
		client.PauseFetchTopics(done...)
	}
	return findings, nil
}

func examine(r *kgo.Record, target string) control.Finding {
	if r.Attrs.IsControl() {
		return control.Finding{Next: r.Offset + 1}
	}

	switch header, err := streamformat.DecodeHeader(r.Value); {
	case err != nil: // the sink stops at it
		return control.Finding{Next: r.Offset, Time: r.Timestamp}
	case control.IsChange(header, target):
		return control.Finding{Next: r.Offset, Time: header.Time()}
	}
	return control.Finding{Next: r.Offset + 1}
}
