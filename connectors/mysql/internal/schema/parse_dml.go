package schema

import "slices"

// tableReference is a table that an UPDATE or a DELETE reads, and perhaps writes to.
type tableReference struct {
	id    TableID
	alias string // the table's name if it has no alias
}

// rowChange finds the tables that DML writes to. It returns Other if the statement is not DML.
func (p *parser) rowChange() Kind {
	p.accept("ANALYZE FORMAT = JSON", "ANALYZE") // MariaDB runs the statement that it analyzes
	if p.accept("WITH") {
		p.skipUntil("UPDATE", "DELETE", "INSERT", "REPLACE", "SELECT")
	}

	switch {
	case p.accept("INSERT", "REPLACE"):
		p.acceptAll("LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "IGNORE", "INTO")
		p.target()
	case p.accept("LOAD DATA", "LOAD XML"):
		p.skipUntil("INTO TABLE")
		p.expect("INTO TABLE")
		p.target()
	case p.accept("UPDATE"):
		p.updateTargets()
	case p.accept("DELETE"):
		p.deleteTargets()
	case p.isAt("SELECT", "DO", "CALL"):
	// The server logs these only if a stored routine has changed rows.
	default:
		return Other
	}

	return RowChange
}

func (p *parser) updateTargets() {
	p.acceptAll("LOW_PRIORITY", "IGNORE")

	references := p.tableReferences()
	if len(references) == 1 {
		p.addTarget(references[0].id)
		return
	}

	p.expect("SET")
	p.list(func() {
		alias := ""
		if parts := p.qualifiedName(); len(parts) > 1 {
			alias = parts[len(parts)-2]
		}

		p.addAliasedTargets(references, alias)
		p.skipUntil(",", "WHERE", "ORDER")
	})
}

func (p *parser) deleteTargets() {
	p.acceptAll("LOW_PRIORITY", "QUICK", "IGNORE")
	hasFrom := p.accept("FROM", "HISTORY FROM")

	var targets []TableID
	p.list(func() { targets = append(targets, p.tableID()) })
	if hasFrom && !p.isAt("USING") {
		p.addTarget(targets[0])
		return
	}

	p.expect("FROM", "USING")
	references := p.tableReferences()
	for _, target := range targets {
		p.addAliasedTargets(references, target.Name)
	}
}

// addAliasedTargets adds the tables with an alias, or all tables if none has it.
func (p *parser) addAliasedTargets(references []tableReference, alias string) {
	hasAlias := func(r tableReference) bool { return isSameName(r.alias, alias) }
	isKnown := slices.ContainsFunc(references, hasAlias)

	for _, reference := range references {
		if !isKnown || hasAlias(reference) {
			p.addTarget(reference.id)
		}
	}
}

// tableReferences reads joined tables. It leaves out subqueries, to which no statement can write.
func (p *parser) tableReferences() []tableReference {
	subqueries := []string{"( SELECT", "( WITH", "( VALUES", "( TABLE", "LATERAL (", "JSON_TABLE ("}

	var references []tableReference
	for expectsTable := true; !p.isAtEnd() && !p.isAt("SET", "WHERE"); {
		switch {
		case p.accept("FOR JOIN"): // part of an index hint
		case p.accept(",", "JOIN", "STRAIGHT_JOIN"):
			expectsTable = true
		case !expectsTable, p.isAt(subqueries...):
			p.skip()
			expectsTable = false
		case p.accept("(", "{ OJ"):
		default:
			references = append(references, p.tableReference())
			expectsTable = false
		}
	}

	return references
}

func (p *parser) tableReference() tableReference {
	id := p.tableID()
	if p.accept("PARTITION") {
		p.skip()
	}

	p.accept("AS")
	isAtKeyword := p.isAt("SET", "WHERE", "ON", "USING", "JOIN", "STRAIGHT_JOIN", "INNER", "CROSS", "LEFT", "RIGHT",
		"NATURAL", "USE", "IGNORE", "FORCE", "FOR")
	if p.peek(0).isName() && !isAtKeyword {
		return tableReference{id, p.name()}
	}

	return tableReference{id, id.Name}
}
