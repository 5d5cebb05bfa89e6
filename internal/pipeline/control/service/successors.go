package service

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// Tools that reconcile connectors delete one and create it again as a matter of course. A new pipeline would then find the tables
// of a stranger, and hash with another secret. So the deletion of a connector leaves a [topics.FormerPipeline], and the next
// pipeline with its name and its source is its successor. That has an id and topics of its own. Its sinks take the tables of its
// predecessors as if they adopted them, and no other tables.

// maxPredecessors bounds the ids that a pipeline inherits. It needs more than the last one only if that was deleted before it had
// taken all tables.
const maxPredecessors = 20

// leaveForSuccessor stores what the next pipeline of a name needs of this one.
func (e *editor) leaveForSuccessor(ctx context.Context, p topics.Pipeline) error {
	if len(p.Connectors) == 0 || p.Cutover != nil { // its tables belong to an application
		return e.forgetFormer(ctx, p.File.Name)
	}

	ids, source := append(slices.Clone(p.Predecessors), p.ID), sourcesOf(p)[0]
	former := topics.FormerPipeline{
		IDs:       ids[max(0, len(ids)-maxPredecessors):],
		File:      api.Pipeline{Name: p.File.Name, Source: p.File.Source, Sources: p.File.Sources},
		Connector: source,
		Config:    map[string]string{streamspec.SecretKey: p.Connectors[source][streamspec.SecretKey]},
	}
	former.File = pipelinefile.EditSources(former.File, func(_ string, s *api.PipelineSource) {
		address := api.PipelineSource{URL: s.URL}
		if class := s.Connector[pipelinefile.ClassKey]; class != "" {
			address.Connector = map[string]string{pipelinefile.ClassKey: class}
		}
		*s = address
	})
	return e.putFormer(ctx, former)
}

func (e *editor) putFormer(ctx context.Context, former topics.FormerPipeline) error {
	return e.herder.WriteAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		return w.PutFormerPipeline(ctx, former)
	})
}

// forgetFormer deletes what an earlier pipeline of a name has left, if there is anything.
func (e *editor) forgetFormer(ctx context.Context, name string) error {
	if _, exists := e.configs.FormerPipeline(name); !exists {
		return nil
	}
	return e.herder.WriteAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		return w.DeleteFormerPipeline(ctx, name)
	})
}

// deleteFormer is forgetFormer for a user, who needs what the deletion of the pipeline's source would need.
func (e *editor) deleteFormer(ctx context.Context, name string) error {
	if err := e.require(ctx, access.Delete, access.Connector, sourceOf(name)); err != nil {
		return err
	}
	return e.forgetFormer(ctx, name)
}

// inherit returns the ids and the secret that a new pipeline gets from its predecessor. There are none if the file reads another
// source, since the rows of that would replace the earlier ones.
func (e *editor) inherit(file api.Pipeline) (ids []string, secret string, _ error) {
	former, exists := e.configs.FormerPipeline(file.Name)
	if !exists || former.Problem == nil && !pipelinefile.SharesSource(former.File, file) {
		return nil, "", nil
	}

	plain, err := e.secrets.Keyring.Unseal(former.Connector, former.Config)
	if former.Problem != nil {
		err = former.Problem
	}
	if err != nil {
		return nil, "", errs.Errorf(errs.Failed, "Pipeline %s would get other hashes than the deleted pipeline of that name, whose "+
			"record can't be read: %v. To begin without it, send DELETE /pipelines/%[1]s", file.Name, err)
	}
	return former.IDs, plain[streamspec.SecretKey], nil
}
