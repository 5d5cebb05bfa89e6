package schema

import (
	"cmp"
	"strings"
)

func (p *parser) newAlteration() *alteration {
	return &alteration{dialect: p.dialect}
}

func (p *parser) createTable() {
	create := createTable{ifNotExists: p.accept("IF NOT EXISTS"), id: p.target()}

	if p.accept("LIKE", "( LIKE") {
		create.like = p.tableID()
		p.accept(")")
	} else if definition := p.tableDefinition(); !p.statement.CopiesRows {
		create.definition, create.partitions = definition, p.statement.partitions
	}

	p.addOperation(create)
}

// tableDefinition reads what follows the name in CREATE TABLE.
func (p *parser) tableDefinition() *alteration {
	a := p.newAlteration()
	if !p.isAtQuery() && p.accept("(") {
		p.list(func() { p.tableElement(a) })
		p.expect(")")
	}

	for !p.isAtEnd() {
		switch {
		case p.isAtQuery():
			p.statement.CopiesRows = true
			p.skipUntil()
		case p.accept("PARTITION BY"):
			p.statement.partitions = &partitionClause{replacesAll: true, replacement: p.fork().partitioning()}
			for !p.isAtEnd() && !p.isAtQuery() {
				p.skip()
			}
		case p.accept(",", "START TRANSACTION", "IGNORE", "REPLACE", "AS"):
		default:
			p.tableOption(a)
		}
	}

	return a
}

func (p *parser) isAtQuery() bool {
	n := 0
	for p.peek(n).is("(") {
		n++
	}

	t := p.peek(n)

	return t.is("SELECT") || t.is("VALUES") || t.is("TABLE") || t.is("WITH") && !p.peek(n+1).is("SYSTEM")
}

// tableElement reads a column, an index, a constraint or a period.
func (p *parser) tableElement(a *alteration) {
	var constraint string
	var ifNotExists bool
	if p.accept("CONSTRAINT") {
		ifNotExists = p.accept("IF NOT EXISTS")
		if !p.isAt("PRIMARY", "UNIQUE", "FOREIGN", "CHECK") {
			constraint = p.name()
		}
	}

	if constraint != "" && p.isAt("FOREIGN", "CHECK") {
		a.addedConstraints = append(a.addedConstraints, constraint)
	}

	switch {
	case p.accept("CHECK", "PERIOD FOR SYSTEM_TIME"):
		p.skipClause()

	case p.accept("PERIOD FOR", "PERIOD IF NOT EXISTS FOR"):
		a.addedPeriod.Name = p.name()
		p.expect("(")
		a.addedPeriod.Start = p.name()
		p.expect(",")
		a.addedPeriod.End = p.name()
		p.expect(")")

	case p.isAtIndex():
		index := p.indexHead()
		if index.IsImplicit {
			index.Name = cmp.Or(constraint, index.Name)
		} else {
			index.Name = cmp.Or(index.Name, constraint)
		}

		p.indexBody(&index)
		a.addedIndexes = append(a.addedIndexes, index)

		if p.accept("REFERENCES") {
			var columns []string
			for _, part := range index.Parts {
				columns = append(columns, part.Column)
			}
			p.addForeignKey(constraint, columns, index.ifNotExists || ifNotExists)
			p.skipClause()
		}

	default:
		p.column(a, columnSpec{Column: Column{Name: p.columnName()}})
	}
}

func (p *parser) isAtIndex() bool {
	// VECTOR may also be the name of a column, as in "vector vector(3)".
	isNamedVectorIndex := p.isAt("VECTOR") && p.peek(2).is("(") && p.peek(3).isName()

	return isNamedVectorIndex || p.isAt("PRIMARY", "UNIQUE", "FOREIGN", "KEY", "INDEX", "FULLTEXT", "SPATIAL",
		"VECTOR INDEX", "VECTOR KEY", "VECTOR (", "CLUSTERING KEY")
}

// indexHead reads the kind and the name of an index.
func (p *parser) indexHead() indexSpec {
	var index indexSpec

	kind := p.next()
	index.IsUnique = kind.is("PRIMARY") || kind.is("UNIQUE")
	index.IsImplicit = kind.is("FOREIGN")
	p.accept("KEY", "INDEX")
	index.ifNotExists = p.accept("IF NOT EXISTS")

	if !p.isAt("(", "USING") {
		index.Name = p.name()
	}
	if kind.is("PRIMARY") {
		index.Name = primaryName
	}

	if p.accept("USING", "TYPE") {
		index.IsHash = p.next().is("HASH")
	}

	return index
}

// indexBody reads the parts and the options of an index.
func (p *parser) indexBody(index *indexSpec) {
	p.expect("(")
	p.list(func() {
		var part IndexPart
		if p.isAt("(") {
			p.skip()
		} else {
			part.Column = p.name()
		}

		if p.accept("(") {
			part.Prefix = p.integer()
			p.expect(")")
		}
		p.accept("ASC", "DESC")

		if p.accept("WITHOUT OVERLAPS") {
			index.hasPeriod = true
		} else {
			index.Parts = append(index.Parts, part)
		}
	})
	p.expect(")")

	for !p.isAtClauseEnd() && !p.isAt("REFERENCES") {
		index.IsHash = index.IsHash || p.isAt("USING HASH", "TYPE HASH")
		p.skip()
	}
}

// storageOptions are the table options that change no definition and need no equals sign.
var storageOptions = []string{
	"ALGORITHM", "AUTOEXTEND_SIZE", "AUTO_INCREMENT", "AVG_ROW_LENGTH", "CHECKSUM", "COMPRESSION", "CONNECTION",
	"DATA DIRECTORY", "DELAY_KEY_WRITE", "ENCRYPTION", "ENGINE_ATTRIBUTE", "INDEX DIRECTORY", "INSERT_METHOD",
	"KEY_BLOCK_SIZE", "LOCK", "MAX_ROWS", "MIN_ROWS", "PACK_KEYS", "PAGE_CHECKSUM", "PASSWORD", "ROW_FORMAT",
	"SECONDARY_ENGINE", "SECONDARY_ENGINE_ATTRIBUTE", "STATS_AUTO_RECALC", "STATS_PERSISTENT", "STATS_SAMPLE_PAGES",
	"STORAGE", "TABLESPACE", "TABLE_CHECKSUM", "TRANSACTIONAL", "UNION",
}

var engineSynonyms = map[string]string{"heap": "memory", "innobase": "innodb", "maria": "aria", "merge": "mrg_myisam"}

func (p *parser) tableOption(a *alteration) {
	p.accept("DEFAULT")

	switch {
	case p.acceptCharset(&a.charset):
	case p.accept("ENGINE", "STORAGE ENGINE"):
		engine := strings.ToLower(p.optionValue())
		a.engine = cmp.Or(engineSynonyms[engine], engine)
	case p.accept("COMMENT"):
		a.comment = new(p.optionValue())
	case p.accept("SEQUENCE"):
		a.isSequence = new(p.optionValue() == "1")
	case p.accept("WITH SYSTEM VERSIONING"):
		a.addsVersioning = true
	case p.accept(storageOptions...):
		p.accept("=")
		p.skip()
	case p.acceptEngineOption():
	default:
		p.fail("a table option")
	}
}

// acceptEngineOption skips name=value, which is the form of the options that storage engines define.
func (p *parser) acceptEngineOption() bool {
	if !p.peek(0).isName() || !p.peek(1).is("=") {
		return false
	}

	p.next()
	p.optionValue()

	return true
}

// acceptCharset reads CHARACTER SET or COLLATE, and stores the character set if the clause implies one.
func (p *parser) acceptCharset(charset *string) bool {
	switch {
	case p.accept("CHARACTER SET", "CHAR SET", "CHARSET"):
		*charset = normalizeCharset(p.optionValue())
	case p.accept("COLLATE"):
		*charset = cmp.Or(charsetOfCollation(p.optionValue()), *charset)
	default:
		return false
	}

	return true
}
