package jsonvalue

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/repeated"
)

// structPlan is what is prepared once for the values of a struct's schema.
type structPlan struct {
	prefixes    []string // what comes before the value of each field: `"first":`, and then `,"next":`
	lastRead    repeated.Struct
	lastWritten repeated.Fields
}

// maxPlans bounds the plans that a format keeps.
const maxPlans = 10_000

// plan returns the plan for a struct. Only a format from Remembering keeps it.
func (f Format) plan(s *connectapi.Schema) *structPlan {
	if f.state == nil {
		return f.newPlan(s)
	}

	plans := f.state.plans
	plan := plans[s]
	if plan == nil {
		if len(plans) >= maxPlans || f.state.plannedSize > connectapi.MaxCacheMemory {
			clear(plans)
			f.state.plannedSize = 0
		}
		f.state.plannedSize += s.MemorySize()
		plan = f.newPlan(s)
		plans[s] = plan
	}
	return plan
}

func (f Format) newPlan(s *connectapi.Schema) *structPlan {
	plan := &structPlan{}
	separator := ""
	for _, field := range s.Fields() {
		plan.prefixes = append(plan.prefixes, separator+string(f.AppendString(nil, field.Name))+":")
		separator = ","
	}
	return plan
}
