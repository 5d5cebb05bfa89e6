package rules

import (
	"fmt"
	"maps"
	"slices"
)

// addMapping puts the settings for search indexes into the definition. They are not part of its epoch, so that an edit leaves the
// other targets alone. If the tables of a merged table have different rules, the first rule that sets something wins.
func (s *Set) addMapping(p *Result, tables []*Table) {
	d := p.Definition
	for _, t := range slices.Backward(tables) {
		r := s.ruleFor(t.Name)
		if len(r.IndexSettings) > 0 {
			d.IndexSettings = r.IndexSettings
		}

		for _, name := range slices.Sorted(maps.Keys(r.Mapping)) {
			column := name
			if i := t.Find(name); i >= 0 && !r.adds(name) {
				column = r.newNameOf(t, i)
			}
			if d.Mapping == nil {
				d.Mapping = map[string]map[string]string{}
			}
			d.Mapping[column] = r.Mapping[name]
		}
	}
}

// adds reports whether the rule gives its tables a column with a name.
func (r *rule) adds(name string) bool {
	_, isVector := r.Vectors[name]
	return r.Add[name] != "" || r.extracts(name) || isVector || name == shardColumn && r.To != ""
}

// mappedColumns returns the columns of the source that the rule's mapping names.
func (r *rule) mappedColumns() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.Mapping)), r.adds)
}

func (r *rule) checkMapping() error {
	for _, name := range r.mappedColumns() {
		if r.hidingOf(name) == excluded || !r.listsName(name) {
			return fmt.Errorf("mapping names the column %s, which the rule excludes", name)
		}
	}
	return nil
}
