package shapes

import (
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

// Designer makes the shapes and the names of tables for one target. It only asks the target for names and types.
type Designer struct {
	cfg      contract.Config
	target   *abilities.Target
	traits   contract.Traits
	lineages map[contract.Name]map[string]contract.Lineage // by the names of tables and columns in the source

	addsGenerations bool // see WithGenerations
}

// NewDesigner returns the designer for a target.
func NewDesigner(cfg contract.Config, target *abilities.Target, traits contract.Traits) *Designer {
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
	furnisher := ds.target.Furnisher
	return furnisher != nil && furnisher.WantsFullSchema()
}
