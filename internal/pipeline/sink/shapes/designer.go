package shapes

import (
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
)

// Designer makes the shapes and the names of tables for one target. It only asks the target for names and types.
type Designer struct {
	cfg      replica.Config
	target   *abilities.Target
	traits   replica.Traits
	lineages map[replica.Name]map[string]replica.Lineage // by the names of tables and columns in the source

	addsGenerations bool // see WithGenerations
}

// NewDesigner returns the designer for a target.
func NewDesigner(cfg replica.Config, target *abilities.Target, traits replica.Traits) *Designer {
	return &Designer{cfg: cfg, target: target, traits: traits}
}

// Customize returns a definition as the target wants it.
func (ds *Designer) Customize(d *tablestream.Definition) (*tablestream.Definition, error) {
	customizer := ds.target.Customizer
	if customizer == nil || d == nil {
		return d, nil
	}

	customized := *d
	if customized.Columns = customizer.Customize(d); customized.Columns == nil {
		return d, nil
	}
	return &customized, customized.Seal()
}

// WantsFullSchema reports whether new shapes are those of the full schema.
func (ds *Designer) WantsFullSchema() bool {
	reconciler := ds.target.SchemaReconciler
	return reconciler != nil && reconciler.WantsFullSchema()
}
