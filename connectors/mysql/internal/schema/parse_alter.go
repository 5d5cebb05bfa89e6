package schema

func (p *parser) alterTable() {
	p.accept("IF EXISTS")
	id := p.target()
	p.skipWait()

	a := p.newAlteration()
	p.addOperation(alterTable{id, a, p.statement})
	for !p.isAtEnd() {
		if !p.accept(",") && !p.acceptPartitionClause(id) {
			p.alterClause(a)
		}
	}

	p.statement.keepsColumns = a.isEmpty() && len(p.statement.operations) == 1
}

// acceptPartitionClause reads a clause about partitions or tablespaces. Such a clause ends the statement.
func (p *parser) acceptPartitionClause(id TableID) bool {
	p.statement.partitions = p.fork().partitionClause()
	switch {
	case p.accept("CONVERT PARTITION"):
		p.name()
		p.expect("TO TABLE")
		p.addOperation(createTable{id: p.target(), like: id, partitions: &partitionClause{replacesAll: true}})
		p.statement.DropsRows = true

	case p.accept("CONVERT TABLE"):
		p.addOperation(dropTable{p.target()})
		p.statement.DropsRows = true

	case p.accept("EXCHANGE PARTITION"):
		p.name()
		p.expect("WITH TABLE")
		p.target()
		p.statement.DropsRows = true

	case p.accept("DROP PARTITION", "TRUNCATE PARTITION", "REORGANIZE", "DISCARD", "IMPORT"):
		p.statement.DropsRows = true

	case p.accept("PARTITION BY", "REMOVE PARTITIONING", "UPGRADE PARTITIONING", "ADD PARTITION", "ANALYZE", "CHECK",
		"COALESCE", "OPTIMIZE", "REBUILD", "REPAIR", "SECONDARY_LOAD", "SECONDARY_UNLOAD"):

	default:
		return false
	}

	p.skipUntil()

	return true
}

func (p *parser) alterClause(a *alteration) {
	switch {
	case p.accept("ADD"):
		p.addClause(a)
	case p.accept("DROP"):
		p.dropClause(a)
	case p.accept("RENAME"):
		p.renameClause(a)

	case p.accept("CHANGE COLUMN", "CHANGE"):
		c := columnSpec{isConditional: p.accept("IF EXISTS"), oldName: p.columnName()}
		c.Name = p.columnName()
		p.column(a, c)

	case p.accept("MODIFY COLUMN", "MODIFY"):
		c := columnSpec{isConditional: p.accept("IF EXISTS"), oldName: p.columnName()}
		c.Name = c.oldName
		p.column(a, c)

	case p.accept("ALTER INDEX", "ALTER KEY", "ALTER CHECK", "ALTER CONSTRAINT"):
		p.skipClause()
	case p.accept("ALTER COLUMN", "ALTER"):
		p.alterColumnClause(a)

	case p.accept("CONVERT TO"):
		p.acceptCharset(&a.convertTo)
		if p.isAt("COLLATE") {
			p.acceptCharset(&a.convertTo)
		}

	case p.accept("ORDER BY"):
		p.list(p.skipClause)
	case p.accept("FORCE", "ENABLE KEYS", "DISABLE KEYS", "WITH VALIDATION", "WITHOUT VALIDATION"):
	default:
		p.tableOption(a)
	}
}

func (p *parser) addClause(a *alteration) {
	if p.accept("SYSTEM VERSIONING") {
		a.addsVersioning = true
		return
	}

	p.accept("COLUMN")
	ifNotExists := p.accept("IF NOT EXISTS")
	firstColumn, firstIndex := len(a.columns), len(a.addedIndexes)

	if p.accept("(") {
		p.list(func() { p.tableElement(a) })
		p.expect(")")
	} else {
		p.tableElement(a)
	}

	if ifNotExists {
		for i := firstColumn; i < len(a.columns); i++ {
			a.columns[i].isConditional = true
		}
		for i := firstIndex; i < len(a.addedIndexes); i++ {
			a.addedIndexes[i].ifNotExists = true
		}
	}
}

func (p *parser) dropClause(a *alteration) {
	switch {
	case p.accept("SYSTEM VERSIONING"):
		a.dropsVersioning = true
	case p.accept("PERIOD FOR", "PERIOD IF EXISTS FOR"):
		a.droppedPeriod = p.name()
	case p.accept("PRIMARY KEY"):
		a.droppedIndexes = append(a.droppedIndexes, dropSpec{name: primaryName})
	case p.accept("INDEX", "KEY"):
		a.droppedIndexes = append(a.droppedIndexes, p.dropSpec())
	case p.accept("FOREIGN KEY", "CHECK"):
		a.droppedConstraints = append(a.droppedConstraints, p.dropSpec())

	case p.accept("CONSTRAINT"):
		drop := p.dropSpec()
		drop.mayBeIndex = true
		a.droppedConstraints = append(a.droppedConstraints, drop)

	default:
		p.accept("COLUMN")
		a.droppedColumns = append(a.droppedColumns, p.dropSpec())
		p.accept("RESTRICT", "CASCADE")
	}
}

func (p *parser) dropSpec() dropSpec {
	return dropSpec{ifExists: p.accept("IF EXISTS"), name: p.columnName()}
}

func (p *parser) renameClause(a *alteration) {
	switch {
	case p.accept("COLUMN"):
		a.renamedColumns = append(a.renamedColumns, p.renameSpec())
	case p.accept("INDEX", "KEY"):
		a.renamedIndexes = append(a.renamedIndexes, p.renameSpec())
	default:
		p.accept("TO", "AS", "=")
		a.newID = p.target()
	}
}

func (p *parser) renameSpec() renameSpec {
	rename := renameSpec{ifExists: p.accept("IF EXISTS"), from: p.name()}
	p.expect("TO")
	rename.to = p.name()

	return rename
}

func (p *parser) alterColumnClause(a *alteration) {
	change := attributeSpec{ifExists: p.accept("IF EXISTS"), column: p.columnName()}

	switch {
	case p.accept("SET DEFAULT"):
		change.newDefault = new(p.defaultValue())
	case p.accept("DROP DEFAULT"):
		change.newDefault = &Default{}
	case p.accept("SET VISIBLE"):
		change.isInvisible = new(false)
	case p.accept("SET INVISIBLE"):
		change.isInvisible = new(true)
	case p.accept("SET MASKING POLICY"):
		p.name()
	default:
		p.expect("DROP MASKING POLICY")
	}

	a.attributes = append(a.attributes, change)
}
