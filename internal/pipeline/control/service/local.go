package service

import (
	"context"
	"fmt"
	"maps"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// localPipeline is a pipeline whose source's task runs on this worker. It implements verify.Pipeline. It starts a plugin process for
// the target that is read, which stays until another is read, or until close.
type localPipeline struct {
	*verifier
	members members

	mu     sync.Mutex
	reader *runtime.SinkReader
	config map[string]string // with which the reader was started
}

func (v *verifier) openLocal(p topics.Pipeline) *localPipeline {
	return &localPipeline{verifier: v, members: v.pipelines.flows.membersOf(p)}
}

func (p *localPipeline) Observe() (control.Flow, <-chan struct{}) {
	changed := p.statuses.Changed()
	return p.pipelines.flows.observe(p.members), changed
}

func (p *localPipeline) Readers() int {
	stored, _ := p.configs.Pipeline(p.members.pipeline)
	return stored.File.Loads.Readers
}

func (p *localPipeline) OpenSource(ctx context.Context) (connectapi.Scanner, error) {
	runner, err := p.herder.AwaitRunner(ctx, p.members.source)
	if err != nil {
		return nil, err
	}
	return runner.OpenScanner(ctx)
}

func (p *localPipeline) OpenTarget(ctx context.Context, name string) (connectapi.Scanner, error) {
	connector, _ := p.configs.Get(sinkOf(p.members.pipeline, name))
	stored, _ := p.configs.Pipeline(p.members.pipeline)
	switch err := features.ResolveFile(stored.File).Require(features.Verify); {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", tablescan.ErrNoRows, err)
	case connector.Config["replica.mode"] == "history":
		return nil, fmt.Errorf("%w: a history has changes, and no current rows", tablescan.ErrNoRows)
	}
	return p.openSink(ctx, name)
}

// openSink opens a session with a target of any mode.
func (p *localPipeline) openSink(ctx context.Context, name string) (_ connectapi.Scanner, err error) {
	sink := sinkOf(p.members.pipeline, name)
	connector, exists := p.configs.Get(sink)
	if !exists {
		return nil, errs.Errorf(errs.NotFound, "Unknown connector: %s", sink)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.reader == nil || p.reader.HasEnded() || !maps.Equal(p.config, connector.Config) {
		p.stopReader()
		if p.reader, err = p.runtime.StartSinkReader(ctx, sink, connector.Config); err != nil {
			return nil, err
		}
		p.config = connector.Config
	}
	return p.reader.OpenScanner(ctx)
}

func (p *localPipeline) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopReader()
}

func (p *localPipeline) stopReader() {
	if p.reader != nil {
		p.reader.Stop()
		p.reader = nil
	}
}
