package service

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/embedding"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/sink"
	"github.com/penstockio/penstock/worker/topics"
)

// embedders runs the embedders of the pipelines whose sources run on this worker, and finds those of the others (package embedding).
type embedders struct {
	*environment
	loader   *loader
	verifier *verifier
	metrics  *embedding.Metrics
	dir      string // has a folder for each pipeline's ID

	mu       sync.Mutex
	byID     map[string]*embedder
	isClosed bool
}

// embedder is that of one pipeline.
type embedder struct {
	*embedding.Embedder
	topic    *embedding.KafkaTopic
	pipeline topics.Pipeline // whose models it has

	stopCleanup context.CancelFunc
	cleaning    sync.WaitGroup
	cleanAfter  atomic.Int64 // in Unix ms; no other cleanup begins before
}

// vectorDir returns the folder for the local copies of stored vectors. A worker without a data directory uses the user's cache.
func vectorDir(cfg Config) string {
	if cfg.DataDir != "" {
		return filepath.Join(cfg.DataDir, "vectors")
	}
	cache, _ := os.UserCacheDir() // it is empty without a home
	own := control.SiteOf(cfg.Info.KafkaClusterID, cfg.Group+"\x00"+cfg.WorkerID)
	return filepath.Join(cmp.Or(cache, os.TempDir()), "penstock-vectors", own)
}

// NewPreparer returns what fills in the vectors for a task of a sink.
func (s *Service) NewPreparer(connector string) sink.Preparer {
	return embedding.NewPreparer(func() (embedding.Filler, error) {
		p, exists := s.vectors.configs.Pipeline(s.vectors.configs.PipelineOf(connector))
		if !exists {
			return embedding.Filler{}, errors.New("their table has vectors, which only a target of its pipeline can get")
		}
		return s.vectors.fillerOf(p), nil
	})
}

func (v *embedders) fillerOf(p topics.Pipeline) embedding.Filler {
	call := func(ctx context.Context, r embedding.Request) (embedding.Response, error) {
		workerURL, err := v.loader.findSource(ctx, sourceOf(p.File.Name))
		switch {
		case err != nil:
			return embedding.Response{}, err
		case workerURL == "":
			return v.embedHere(ctx, p, r)
		}

		const timeout = 30 * time.Second // the other worker may be frozen
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		message := peer.LoadMessage{PipelineID: p.ID, Message: embedding.Encode(r)}
		response, err := v.peers.CallScheduler(ctx, workerURL, v.herder.Signer(), p.File.Name, message)
		if err != nil {
			return embedding.Response{}, err
		}
		return embedding.Decode[embedding.Response](response)
	}
	return embedding.Filler{Embed: call, RowsAhead: control.RowsAhead(p.File)}
}

// serve responds to a message from another worker.
func (v *embedders) serve(ctx context.Context, p topics.Pipeline, message []byte) ([]byte, error) {
	r, err := embedding.Decode[embedding.Request](message)
	if err != nil {
		return nil, err
	}
	if !v.hasSourceOf(ctx, p) {
		return nil, errors.New("the source's task does not run on this worker")
	}

	response, err := v.embedHere(ctx, p, r)
	return embedding.Encode(response), err
}

// hasSourceOf reports whether the task of a source is assigned to this worker, even if it has failed or is paused.
func (v *embedders) hasSourceOf(ctx context.Context, p topics.Pipeline) bool {
	workerURL, err := v.loader.findSource(ctx, sourceOf(p.File.Name))
	return err == nil && workerURL == ""
}

func (v *embedders) embedHere(ctx context.Context, p topics.Pipeline, r embedding.Request) (embedding.Response, error) {
	e, err := v.open(p)
	if err != nil {
		return embedding.Response{}, err
	}
	if e == nil {
		return embedding.ObsoleteResponse(r), nil
	}
	return e.Embed(ctx, r), nil
}

// open returns the embedder of a pipeline, with the models that the pipeline has now. It returns nil if there are none.
func (v *embedders) open(asked topics.Pipeline) (*embedder, error) {
	v.mu.Lock()
	defer v.mu.Unlock()

	p, _ := v.configs.Pipeline(asked.File.Name)
	switch {
	case v.isClosed:
		return nil, errors.New("it is stopping")
	case p.ID != asked.ID || p.IsDeleting:
		return nil, pipelineNotFound(asked.File.Name)
	case len(p.File.Models) == 0:
		return nil, nil
	}

	e, source := v.byID[p.ID], p.Connectors[sourceOf(p.File.Name)]
	if e == nil {
		replication := v.runtime.ReplicationOf(source).Factor
		e = &embedder{stopCleanup: func() {}}
		e.topic = &embedding.KafkaTopic{Name: vectorTopic(p), Replication: replication, Clients: v.clients, Admin: v.admin}
		e.Embedder = embedding.NewEmbedder(embedding.Config{
			Pipeline: p.File.Name,
			Topic:    e.topic,
			Dir:      filepath.Join(v.dir, p.ID),
			Metrics:  v.metrics,
			Log:      v.log.With("pipeline", p.File.Name),
		})
		v.byID[p.ID] = e
	}

	if !reflect.DeepEqual(p, e.pipeline) {
		models := control.ModelsOf(p.File, source)
		for name, m := range models {
			m.Resolve = func() (embedding.Endpoint, error) { return v.endpointOf(p, name) }
			models[name] = m
		}
		e.SetModels(models)
		e.pipeline = p
	}
	return e, nil
}

func vectorTopic(p topics.Pipeline) string {
	return control.Prefix(p.File.Name, p.ID) + embedding.TopicSuffix
}

// run opens and closes embedders, and has them remove unused vectors, until ctx ends.
func (v *embedders) run(ctx context.Context) {
	for wait.Sleep(ctx, time.Second) {
		byID := map[string]topics.Pipeline{}
		for _, name := range v.configs.PipelineNames() {
			if p, _ := v.configs.Pipeline(name); !p.IsDeleting {
				byID[p.ID] = p
			}
		}

		isNeeded := map[string]bool{}
		for id, p := range byID {
			if isNeeded[id] = len(p.File.Models) > 0 && v.hasSourceOf(ctx, p); isNeeded[id] {
				v.cleanUpIfDue(ctx, p)
			}
		}
		v.closeIf(func(id string, e *embedder) bool {
			now, _ := v.configs.Pipeline(e.pipeline.File.Name)
			_, wasListed := byID[id]
			return wasListed && !isNeeded[id] || now.ID != id || now.IsDeleting || e.IsDamaged()
		})
		v.removeUnused(ctx)
	}

	v.mu.Lock()
	v.isClosed = true
	v.mu.Unlock()
	v.closeIf(func(string, *embedder) bool { return true })
}

func (v *embedders) closeIf(matches func(id string, e *embedder) bool) {
	v.mu.Lock()
	defer v.mu.Unlock()

	for id, e := range v.byID {
		if matches(id, e) {
			e.stopCleanup()
			e.cleaning.Wait()
			e.Close()
			e.topic.Close()
			v.metrics.Forget(e.pipeline.File.Name)
			delete(v.byID, id)
		}
	}
}

// removeUnused removes the stored vectors of the pipelines that are gone, were cut over, or have no models any more.
func (v *embedders) removeUnused(ctx context.Context) {
	folders, _ := os.ReadDir(v.dir) // it is missing until a pipeline has vectors
	if len(folders) == 0 {
		return
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	byID := map[string]topics.Pipeline{}
	for _, name := range v.configs.PipelineNames() {
		p, _ := v.configs.Pipeline(name)
		byID[p.ID] = p
	}

	for _, folder := range folders {
		p, exists := byID[folder.Name()]
		if len(p.File.Models) > 0 && !p.HasEnded() || p.Problem != nil || v.byID[folder.Name()] != nil {
			continue
		}

		var err error
		if exists { // else the topic is deleted with the pipeline
			ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
			_, err = v.admin.DeleteTopic(ctx, vectorTopic(p))
			cancel()
		}
		if err = errors.Join(err, os.RemoveAll(filepath.Join(v.dir, folder.Name()))); err != nil &&
			!errors.Is(err, kerr.UnknownTopicOrPartition) {
			v.log.Warn("stored vectors that are no longer needed could not be removed", "error", err)
		}
	}
}

func (v *embedders) cleanUpIfDue(ctx context.Context, p topics.Pipeline) {
	e, _ := v.open(p) // it fails only while the pipeline or the worker goes away
	interval := control.VectorCleanupOf(p.Connectors[sourceOf(p.File.Name)])
	if e == nil || p.IsPaused || time.Now().UnixMilli() < e.cleanAfter.Load() || !e.IsCleanupDue(interval) {
		return
	}

	const never = 1 << 62
	e.cleanAfter.Store(never)
	ctx, cancel := context.WithCancel(ctx)
	e.stopCleanup = cancel
	e.cleaning.Go(func() {
		defer cancel()
		list := func(ctx context.Context, each func(tablestream.TextHash)) error { return v.listTexts(ctx, p, each) }
		grace := min(interval, time.Hour) // for the rows that are on their way to a target
		removed, err := e.CleanUp(ctx, list, grace)

		if e.cleanAfter.Store(time.Now().Add(grace).UnixMilli()); err == nil {
			v.log.Info("unused vectors are removed", "pipeline", p.File.Name, "count", removed)
		} else if ctx.Err() == nil {
			v.log.Warn("removing unused vectors failed, and is tried again later", "pipeline", p.File.Name, "error", err)
		}
	})
}

// listTexts implements [embedding.ListTexts].
func (v *embedders) listTexts(ctx context.Context, p topics.Pipeline, each func(tablestream.TextHash)) error {
	local := v.verifier.openLocal(p)
	flow, _ := local.Observe()
	if len(flow.Source.Tables) == 0 {
		return errors.New("the source has not listed its tables")
	}

	scanner, err := local.OpenSource(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = scanner.Close(context.WithoutCancel(ctx)) }() // it has nothing to store

	rowsPerSecond := cmp.Or(p.File.Verify.RowsPerSecond, p.File.Loads.RowsPerSecond)
	for topic, table := range flow.Source.Tables {
		if table.State == connectapi.TableDropped || !control.MayHaveVectors(p.File, flow.NameOf(table)) {
			continue
		}
		if err := listTextsOf(ctx, reads.Client{Scanner: scanner}, topic, rowsPerSecond, each); err != nil {
			return fmt.Errorf("reading table %s: %w", table.Table, err)
		}
	}
	return nil
}

func listTextsOf(ctx context.Context, c reads.Client, topic string, rowsPerSecond int, each func(tablestream.TextHash)) error {
	d, _, err := c.OpenSource(ctx, topic)
	if err != nil || len(d.Vectors) == 0 {
		return err
	}

	query := reads.Query{RowsPerSecond: rowsPerSecond}
	for i := range d.Vectors {
		query.Columns = append(query.Columns, d.Columns[d.VectorColumn(i)+1].Name)
	}
	return c.Rows(ctx, query, func(_, row tablescan.Tuple) error {
		for _, digest := range row.Texts() {
			if hash, _ := hex.AppendDecode(nil, digest); len(hash) == len(tablestream.TextHash{}) {
				each(tablestream.TextHash(hash))
			}
		}
		return nil
	})
}
