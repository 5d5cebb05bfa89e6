package topics

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// A pipeline is a record of the config topic, so it needs no further topic or ACL, and is written in one transaction with its
// connectors. The key is "penstock-pipeline-<name>". Java's workers ignore it. See docs/internals/formats/pipelines.md.
const (
	pipelinePrefix = "penstock-pipeline-"

	// pipelineVersion is the version in which records are written. Earlier versions only lack members.
	pipelineVersion = 7
)

// Pipeline is what the config topic says about a pipeline.
type Pipeline struct {
	Version int          `json:"version"`
	ID      string       `json:"id"`
	File    api.Pipeline `json:"file"` // with masks in place of its secrets

	// Connectors has the configurations that the file compiles to, in the form in which they are stored.
	Connectors map[string]map[string]string `json:"connectors"`

	Retired    []string `json:"retired,omitempty"` // connectors of former targets, which are still to be deleted
	IsPaused   bool     `json:"paused,omitempty"`
	IsDeleting bool     `json:"deleting,omitempty"`

	// Settings is set if the pipeline was created as a connector. It has that connector's configuration as it was written, with
	// masks in place of its secrets. If there are any, PlainSettings has it with them, as one secret in the stored form.
	Settings      map[string]string `json:"settings,omitempty"`
	PlainSettings map[string]string `json:"plain_settings,omitempty"`

	// IsStopped makes a pause end the tasks. It is only set together with IsPaused.
	IsStopped bool `json:"stopped,omitempty"`

	// Predecessors has the ids of the deleted pipelines whose tables it may take. See [FormerPipeline].
	Predecessors []string `json:"predecessors,omitempty"`

	// Removed describes the targets, servers, documents and embedded fields that earlier files had. Their rows may still exist.
	Removed []string `json:"removed,omitempty"`

	// AwaitsFile is set in a paused pipeline that comes from a backup, until a user applies a file or accepts the stored one. The
	// rules of the backup may show what the present file hides.
	AwaitsFile bool `json:"awaits_file,omitempty"`

	// Cutover is set once the pipeline has stopped for good. IsDeleting is set too until its connectors are gone and its targets are
	// handed over. The record then stays, without Connectors.
	Cutover *api.Cutover `json:"cutover,omitempty"`

	// WayBack is the pipeline that an unfinished cutover has yet to start.
	WayBack *Pipeline `json:"way_back,omitempty"`

	// Problem is why the record can't be read. Nothing else but File.Name is set then.
	Problem error `json:"-"`
}

// HasEnded reports whether only the record of the pipeline is left, after a cutover.
func (p Pipeline) HasEnded() bool { return p.Cutover != nil && !p.IsDeleting }

// IsConnector reports whether the pipeline was created as a connector.
func (p Pipeline) IsConnector() bool { return p.Settings != nil }

// TargetState returns the state that a user wants the connectors of the pipeline to have.
func (p Pipeline) TargetState() runtime.TargetState {
	switch {
	case p.IsStopped:
		return runtime.TargetStopped
	case p.IsPaused:
		return runtime.TargetPaused
	}
	return runtime.TargetStarted
}

// Pipeline returns a pipeline. The caller must not change its maps and slices.
func (c *Config) Pipeline(name string) (_ Pipeline, exists bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if p := c.pipelines[name]; p != nil {
		return *p, true
	}
	return Pipeline{}, false
}

// PipelineNames returns the names of all pipelines, sorted.
func (c *Config) PipelineNames() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.pipelines))
}

// PipelineOf returns the name of the pipeline to which a connector belongs, or "".
func (c *Config) PipelineOf(connector string) string {
	name, _, _ := strings.Cut(connector, ".")
	if p, _ := c.Pipeline(name); p.Connectors[connector] != nil || slices.Contains(p.Retired, connector) {
		return name
	}
	return ""
}

func (c *Config) applyPipeline(name string, value []byte) {
	if value == nil {
		delete(c.pipelines, name)
	} else {
		c.pipelines[name] = decodePipeline(name, value)
	}
}

func decodePipeline(name string, value []byte) *Pipeline {
	p := &Pipeline{}
	err := json.Unmarshal(value, p)
	if p.Version > pipelineVersion {
		err = fmt.Errorf("it has version %d of the format: upgrade this worker", p.Version)
	}
	if err != nil {
		return &Pipeline{File: api.Pipeline{Name: name}, Problem: fmt.Errorf("the record of pipeline %s can't be read: %w", name, err)}
	}

	for name, target := range p.File.Targets {
		if pipelinefile.IsWebhook(target) { // an older record has its path in clear
			target.URL = pipelinefile.MaskedURL(target.URL)
			p.File.Targets[name] = target
		}
	}
	return p
}

// PutPipeline writes a pipeline, and in the same transaction those of its connectors that are missing or differ.
func (w *ConfigWriter) PutPipeline(ctx context.Context, p Pipeline) error {
	p.Version = pipelineVersion
	records := []table.Record{{Key: []byte(pipelinePrefix + p.File.Name), Value: encodeJSON(p)}}

	for _, name := range slices.Sorted(maps.Keys(p.Connectors)) {
		present, exists := w.config.Get(name)
		if p.IsDeleting || exists && maps.Equal(present.Config, p.Connectors[name]) {
			continue
		}
		if !exists && p.IsPaused {
			records = append(records, targetStateRecord(name, p.TargetState()))
		}
		records = append(records, table.Record{Key: []byte(connectorPrefix + name), Value: encodeProperties(p.Connectors[name])})
	}
	return w.exclusive.WriteApplied(ctx, records...)
}

// DeletePipeline deletes the record of a pipeline, but not its connectors.
func (w *ConfigWriter) DeletePipeline(ctx context.Context, name string) error {
	return w.exclusive.WriteApplied(ctx, table.Record{Key: []byte(pipelinePrefix + name)})
}
