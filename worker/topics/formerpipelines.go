package topics

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// The key of a former pipeline is "penstock-former-pipeline-<name>". See docs/internals/formats/pipelines.md.
const (
	formerPipelinePrefix  = "penstock-former-pipeline-"
	formerPipelineVersion = 1
)

// FormerPipeline is what stays of a pipeline that was deleted as a connector, as the offsets of other connectors do. With it, the
// next pipeline of that name takes the tables back, and makes the same hashes.
type FormerPipeline struct {
	Version int          `json:"version"`
	IDs     []string     `json:"ids"`  // its own comes last, after those of the pipelines whose tables it could take
	File    api.Pipeline `json:"file"` // only the name, and the addresses of the sources without their secrets

	// Config has the key of the masks, in the form in which the connector with the name Connector has stored it.
	Connector string            `json:"connector"`
	Config    map[string]string `json:"config"`

	// Problem is why the record can't be read. Nothing else is set then.
	Problem error `json:"-"`
}

// FormerPipeline returns what stays of a deleted pipeline. The caller must not change its maps and slices.
func (c *Config) FormerPipeline(name string) (_ FormerPipeline, exists bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, exists := c.formerPipelines[name]
	return p, exists
}

// FormerPipelineNames returns the names of all former pipelines, sorted.
func (c *Config) FormerPipelineNames() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.formerPipelines))
}

func (c *Config) applyFormerPipeline(name string, value []byte) {
	if value == nil {
		delete(c.formerPipelines, name)
	} else {
		c.formerPipelines[name] = decodeFormerPipeline(value)
	}
}

func decodeFormerPipeline(value []byte) (p FormerPipeline) {
	err := json.Unmarshal(value, &p)
	if p.Version > formerPipelineVersion {
		err = fmt.Errorf("it has version %d of the format: upgrade this worker", p.Version)
	}
	if err != nil {
		return FormerPipeline{Problem: err}
	}
	return p
}

// PutFormerPipeline writes what stays of a pipeline.
func (w *ConfigWriter) PutFormerPipeline(ctx context.Context, p FormerPipeline) error {
	p.Version = formerPipelineVersion
	return w.exclusive.WriteApplied(ctx, table.Record{Key: []byte(formerPipelinePrefix + p.File.Name), Value: encodeJSON(p)})
}

// DeleteFormerPipeline deletes what stays of a pipeline.
func (w *ConfigWriter) DeleteFormerPipeline(ctx context.Context, name string) error {
	return w.exclusive.WriteApplied(ctx, table.Record{Key: []byte(formerPipelinePrefix + name)})
}
