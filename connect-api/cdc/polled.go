package cdc

import (
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// Engine returns the pipeline engine, for package internal/pipeline/polling. The result is no part of the API, and may change.
func (r *Replicator) Engine() *source.Engine { return r.engine }

// CompiledRules is like [Replicator.Engine] for the rules of a source of table streams.
func (s *Settings) CompiledRules() *rules.Set { return s.rules }
