package apache

import (
	"cmp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type replaceFieldConfig struct {
	Exclude   []string `connect:"exclude,default=,selects" doc:"Fields to drop, even if they are included."`
	Include   []string `connect:"include,default=,selects" doc:"If set, the only fields to keep."`
	Renames   []string `connect:"renames,default=" doc:"Pairs such as old:new."`
	Blacklist []string `connect:"blacklist,selects,importance=low" doc:"The name of exclude before Kafka 4."`
	Whitelist []string `connect:"whitelist,selects,importance=low" doc:"The name of include before Kafka 4."`
	smt.NullConfig
	smt.Charged
}

type replaceField struct {
	exclude, include []string
	renames          map[string]string
}

func newReplaceField(part smt.Part, cfg replaceFieldConfig) (smt.Transform, error) {
	if len(cfg.Include) > 0 && len(cfg.Whitelist) > 0 && !slices.Equal(cfg.Include, cfg.Whitelist) {
		return nil, smt.Invalid("whitelist", cfg.Whitelist, "it is the old name of include; set only one of them")
	}

	t := &replaceField{
		exclude: slices.Concat(cfg.Exclude, cfg.Blacklist),
		include: slices.Concat(cfg.Include, cfg.Whitelist),
		renames: map[string]string{},
	}
	for _, pair := range cfg.Renames {
		names := strings.Split(pair, ":")
		if len(names) != 2 || names[1] == "" {
			return nil, smt.Invalid("renames", pair, "it must be a pair such as old:new")
		}
		t.renames[names[0]] = names[1]
	}
	return smt.NewEditor(cfg.Account, part, cfg.NullConfig, t).Watch("exclude", t.exclude), nil
}

func (t *replaceField) keeps(name string) bool {
	isIncluded := len(t.include) == 0 || slices.Contains(t.include, name)
	return isIncluded && !slices.Contains(t.exclude, name)
}

func (t *replaceField) PlanStruct(p *smt.Planner) error {
	for _, f := range p.Fields() {
		if t.keeps(f.Name) {
			f.Name = cmp.Or(t.renames[f.Name], f.Name)
			p.Copy(f)
		}
	}
	return nil
}

func (t *replaceField) EditObject(o *smt.Object) error {
	kept := (*o)[:0]
	for _, member := range *o {
		if t.keeps(member.Name) {
			member.Name = cmp.Or(t.renames[member.Name], member.Name)
			kept = append(kept, member)
		}
	}

	if len(t.renames) > 0 {
		kept = kept.Unique()
	}
	*o = kept
	return nil
}
