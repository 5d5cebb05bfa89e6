package documents

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// planner makes a plan.
type planner struct {
	*Plan
	tables     []*Table
	earlier    Joins           // of the last plan; may be nil
	replicated []*rules.Result // for each node
	groupings  map[groupingKey]*node
}

// FindRoot returns the root of a spec among some tables.
func FindRoot(spec *Spec, tables []*Table) (*Table, error) {
	return findTable(spec.Name, spec.Root, tables)
}

func findTable(path, name string, tables []*Table) (*Table, error) {
	found := slices.DeleteFunc(slices.Clone(tables), func(t *Table) bool { return !isNamed(t.Name, name) })
	switch len(found) {
	case 0:
		return nil, errorAt(path, "there is no table %s that the user can see. Correct the name, or grant SELECT on it", name)
	case 1:
		return found[0], nil
	}
	return nil, errorAt(path, "the name %s is ambiguous: write %s or %s", name, found[0].Name, found[1].Name)
}

func (p *planner) addNode(path, name string, parent *node) (*node, error) {
	t, err := findTable(path, name, p.tables)
	switch {
	case err != nil:
		return nil, err
	case t.Err != nil:
		return nil, errorAt(path, "table %s can't be read: %v", t.Name, t.Err)
	case len(t.Columns) == 0:
		return nil, errorAt(path, "the columns of table %s are not known. Check that the user may read it", t.Name)
	}
	replicated := p.rules.ApplyAlone(&t.Table)
	if replicated.Problem != nil {
		return nil, errorAt(path, "%v", replicated.Problem)
	}

	n := &node{index: len(p.nodes), path: path, table: t, parent: parent}
	for _, c := range t.Columns {
		n.types = append(n.types, table.TypeOf(c.Schema.Schema))
	}
	if parent != nil {
		parent.children = append(parent.children, n)
	}
	p.nodes, p.replicated = append(p.nodes, n), append(p.replicated, replicated)
	p.identity = append(p.identity, t.Name, replicated.Definition.Epoch, t.idsOf(t.findAll(t.Key)))
	return n, nil
}

// addContent adds the nodes below one, and returns its fields.
func (p *planner) addContent(n *node, c Content) (fields []tablestream.Column, err error) {
	if err := p.selectOutputs(n, c); err != nil {
		return nil, err
	}
	replicated := p.replicated[n.index]
	for _, output := range n.outputs {
		field := replicated.Definition.Columns[output]
		field.Fill = "" // documents are made from the present rows, so some may be newer than the column
		fields = append(fields, field)
		if replicated.Projections[0].IsMasked(output) {
			p.noteMasked(n.path + "." + fields[len(fields)-1].Name)
		}
	}

	for _, name := range sortedKeys(c.Embed) {
		schema, err := p.embed(n, n.path+"."+name, c.Embed[name])
		if err != nil {
			return nil, err
		} else if schema == nil {
			continue
		}
		fields = append(fields, tablestream.Column{ID: "@" + name, Name: name, Schema: tablestream.Schema{Schema: schema}})
	}
	if len(fields) == 0 {
		return nil, errorAt(n.path, "the rules leave no column of table %s", n.table.Name)
	}

	for _, name := range sortedKeys(c.Mapping) {
		i := slices.IndexFunc(fields, func(f tablestream.Column) bool {
			return f.NameInRules() == n.table.presentName(name) || f.NameInRules() == name
		})
		if _, isVector := p.Spec.Vectors[name]; isVector && n.parent == nil {
			continue
		}
		if i < 0 {
			p.Missing = append(p.Missing, errorAt(n.path, "mapping names %s, which is none of its fields", name))
			continue
		}
		fields[i].Schema.Schema = withParameter(fields[i].Schema.Schema, tablestream.MappingParameter, c.Mapping[name])
	}
	p.watch(n)
	return fields, nil
}

func (p *planner) embeddedTables() (tables []*rules.Table) {
	for _, n := range p.nodes {
		if n.parent != nil {
			tables = append(tables, &n.table.Table)
		}
	}
	return tables
}

// hiddenColumns returns the Hidden of the definition. A hidden column of an embedded table is a field within a column.
func (p *planner) hiddenColumns() (hidden []tablestream.HiddenColumn) {
	for _, n := range p.nodes {
		for _, h := range p.replicated[n.index].Definition.Hidden {
			if n.parent != nil {
				h.Names, h.Fields = strings.Split(n.path, ".")[1:2], h.Names
			}
			if n.parent == nil && p.Spec.Embed[h.Names[0]] == nil || n.parent != nil && !n.isThrough {
				hidden = append(hidden, h)
			}
		}
	}
	return hidden
}

// noteMasked notes the field of the root that a path leads through.
func (p *planner) noteMasked(path string) {
	if field := strings.Split(path, ".")[1]; !slices.Contains(p.Masked, field) {
		p.Masked = append(p.Masked, field)
	}
}

// selectOutputs chooses the columns of a node. The root keeps its key. An embedded field replaces a column with its name.
func (p *planner) selectOutputs(n *node, c Content) error {
	d := p.replicated[n.index].Definition
	isWanted := make([]bool, len(d.Columns))
	for _, name := range c.Columns {
		i := rules.IndexInRules(d.Columns, n.table.presentName(name))
		if i < 0 {
			const lacks = "table %s has no column %s, or its rule excludes that. Correct columns"
			p.Missing = append(p.Missing, errorAt(n.path, lacks, n.table.Name, name))
			continue
		}
		isWanted[i] = true
	}

	for i, column := range d.Columns {
		isKey, isReplaced := n.parent == nil && slices.Contains(d.Key, i), c.Embed[column.Name] != nil
		if isKey && isReplaced {
			return errorAt(n.path+"."+column.Name, "a column of the key has this name. Choose another")
		}
		if isKey || !isReplaced && (isWanted[i] || len(c.Columns) == 0) {
			n.outputs = append(n.outputs, i)
		}
	}
	return nil
}

// embed adds a field to a node, and returns its schema. That is nil for an aggregate whose column is missing.
func (p *planner) embed(parent *node, path string, e *Embedding) (*connectapi.Schema, error) {
	if f, _ := e.aggregate(); f != "" {
		return p.addAggregate(parent, path, e)
	}

	parent.embedded = append(parent.embedded, embeddedField{child: len(parent.children)})
	n, err := p.addNodes(parent, path, e)
	if err != nil {
		return nil, err
	}

	fields, err := p.addContent(n, e.Content)
	if err != nil {
		return nil, err
	}
	if n.parent.isThrough {
		p.watch(n.parent)
	}
	return p.schemaOf(n, fields)
}

// addNodes adds the nodes for the tables of a field, and returns the one that has its rows.
func (p *planner) addNodes(parent *node, path string, e *Embedding) (*node, error) {
	on := e.On
	if e.Through != "" {
		through, err := p.addNode(path, e.Through, parent)
		if err == nil {
			err = p.join(through, on, "on")
		}
		if err != nil {
			return nil, err
		}
		through.isThrough, through.isMany, parent, on = true, true, through, e.ThroughOn
	}

	n, err := p.addNode(path, e.Table, parent)
	if f, _ := e.aggregate(); err == nil && f == "" { // an aggregate embeds nothing, so it ends a cycle
		err = checkCycle(n, len(e.On) > 0)
	}
	if err == nil && parent.isThrough {
		err = p.join(n, on, "through_on")
	} else if err == nil {
		err = p.join(n, on, "on")
	}
	if err == nil {
		err = p.order(n, e.OrderBy)
	}
	return n, err
}

func (p *planner) schemaOf(n *node, fields []tablestream.Column) (*connectapi.Schema, error) {
	builder := connectapi.NewStruct(tablestream.EmbeddedName)
	for _, f := range fields {
		builder.Field(f.Name, f.Schema.Schema)
		p.identity = append(p.identity, f.ID, f.Name, f.Schema)
	}

	schema, err := builder.Optional().Build()
	if err == nil && (n.isMany || n.parent.isThrough) {
		schema, err = connectapi.NewArray(schema.AsRequired()).Build()
	}
	if err != nil {
		return nil, errorAt(n.path, "%v", err)
	}
	return schema, nil
}

// order sets the order of a node's array. The key of its table breaks ties.
func (p *planner) order(n *node, orderBy []string) error {
	if !n.isMany && !n.parent.isThrough {
		if len(orderBy) > 0 {
			return errorAt(n.path, "it has at most one row of table %s, so remove order_by", n.table.Name)
		}
		return nil
	}

	for rank, text := range orderBy {
		name, isDescending := strings.TrimSpace(text), false
		if at := strings.LastIndexByte(name, ' '); at > 0 {
			if direction := strings.ToLower(name[at+1:]); direction == "asc" || direction == "desc" {
				name, isDescending = strings.TrimSpace(name[:at]), direction == "desc"
			}
		}

		owner := n
		if n.table.Find(name) < 0 && n.parent.isThrough {
			owner = n.parent
		}
		column := owner.table.Find(name)
		if column < 0 || p.rules.Hides(&owner.table.Table, column) {
			return errorAt(n.path, "table %s has no column %s, or its rule hides that. Correct order_by", n.table.Name, name)
		}
		owner.order = append(owner.order, orderColumn{column, rank, isDescending})
		p.identity = append(p.identity, owner.table.Columns[column].ID)
	}

	for i, column := range n.table.findAll(n.table.Key) {
		n.order = append(n.order, orderColumn{column: column, rank: len(orderBy) + i})
	}
	return nil
}

// watch sets the columns whose changes matter to a node, which has its children.
func (p *planner) watch(n *node) {
	projection := p.replicated[n.index].Projections[0]
	watched, isComplete := projection.Inputs(n.outputs)
	if !isComplete || projection.HasFilter() {
		n.watched = nil
		return
	}

	n.watched = append(watched, n.columns...)
	for _, child := range n.children {
		n.watched = append(n.watched, child.parentColumns...)
	}
	for _, o := range n.order {
		n.watched = append(n.watched, o.column)
	}
}

func withParameter(s *connectapi.Schema, name string, settings map[string]string) *connectapi.Schema {
	if len(settings) == 0 {
		return s
	}
	text, _ := json.Marshal(settings) // texts always can be
	extended, _ := s.Builder().Parameter(name, string(text)).Build()
	return cmp.Or(extended, s)
}

// NewPlan returns the plan for a spec. Its errors name the field and the remedy.
func NewPlan(spec *Spec, set *rules.Set, tables []*Table, earlier Joins) (*Plan, error) {
	p := &planner{Plan: &Plan{Spec: spec, Joins: Joins{}, rules: set}, tables: tables, earlier: earlier}
	p.groupings = map[groupingKey]*node{}
	root, err := p.addNode(spec.Name, spec.Root, nil)
	if err != nil {
		return nil, err
	}

	replicated := p.replicated[root.index]
	if root.columns, _ = replicated.Projections[0].Inputs(replicated.Definition.Key); len(root.columns) == 0 {
		return nil, errorAt(spec.Name, "its root %s has no key. Give it a primary key, or name a key in its rule", root.table.Name)
	}
	if err := checkJoinable(root, root.columns); err != nil {
		return nil, err
	}
	p.noteJoin(root)

	columns, err := p.addContent(root, spec.Content)
	if err != nil {
		return nil, err
	}
	for _, output := range root.outputs {
		p.sources = append(p.sources, replicated.Projections[0].SourceOf(output))
	}
	columns[0].Schema.Schema = withParameter(columns[0].Schema.Schema, tablestream.IndexSettingsParameter, spec.IndexSettings)

	name := tablestream.Name{Namespace: root.table.Name.Namespace, Table: spec.Name}
	p.Definition = &tablestream.Definition{Name: name, Epoch: rules.Digest(spec.forDigest(), p.identity), Columns: columns}
	p.Definition.Lists = p.rules.ListsOfDocument(&root.table.Table, p.embeddedTables())
	p.Definition.Hidden = p.hiddenColumns()
	for _, part := range p.replicated {
		p.Definition.SecretID = cmp.Or(p.Definition.SecretID, part.Definition.SecretID)
	}
	for _, output := range replicated.Definition.Key {
		p.Definition.Key = append(p.Definition.Key, slices.Index(root.outputs, output))
	}
	if err := p.addVectors(root); err != nil {
		return nil, errorAt(spec.Name, "%v", err)
	}
	if err := p.Definition.Seal(); err != nil {
		return nil, errorAt(spec.Name, "%v", err)
	}
	p.ValuesID, p.FieldIDs = p.digestOfValues(), p.listFieldIDs()
	return p.Plan, nil
}
