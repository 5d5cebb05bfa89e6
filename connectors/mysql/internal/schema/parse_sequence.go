package schema

import (
	"cmp"
	"fmt"
)

// sequenceDefinition is the table that MariaDB makes for a sequence. The argument is the type of its values.
const sequenceDefinition = `(
	next_not_cached_value %[1]s NOT NULL,
	minimum_value %[1]s NOT NULL,
	maximum_value %[1]s NOT NULL,
	start_value %[1]s NOT NULL COMMENT 'start value when sequences is created or value if RESTART is used',
	increment bigint(21) NOT NULL COMMENT 'increment value',
	cache_size bigint(21) unsigned NOT NULL,
	cycle_option tinyint(1) unsigned NOT NULL
		COMMENT '0 if no cycles are allowed, 1 if the sequence should begin a new cycle when maximum_value is passed',
	cycle_count bigint(21) NOT NULL COMMENT 'How many cycles have been done'
) SEQUENCE=1`

func (p *parser) createSequence() {
	ifNotExists := p.accept("IF NOT EXISTS")
	id := p.target()

	options := p.newAlteration()
	definition := p.sequenceOf(cmp.Or(p.sequenceOptions(options), "bigint(21)"))
	definition.engine, definition.comment = options.engine, options.comment

	p.addOperation(createTable{id: id, ifNotExists: ifNotExists, definition: definition})
}

func (p *parser) alterSequence() {
	p.accept("IF EXISTS")
	id := p.target()

	a := p.newAlteration()
	if valueType := p.sequenceOptions(a); valueType != "" {
		a.columns = p.sequenceOf(valueType).columns
		for i := range a.columns {
			a.columns[i].oldName = a.columns[i].Name
		}
	}

	p.statement.keepsColumns = a.isEmpty()
	p.addOperation(alterTable{id, a, p.statement})
}

// sequenceOptions reads the rest of the statement, and returns the type of the values if it names one.
func (p *parser) sequenceOptions(a *alteration) (valueType string) {
	for !p.isAtEnd() {
		switch {
		case p.accept("AS"):
			var c columnSpec
			p.dataType(&c)
			valueType = fmt.Sprintf("%s(%d)", c.Type, signedWidths[c.Type]+1)
			if p.accept("UNSIGNED") {
				valueType += " unsigned"
			}
		case p.isAt("ENGINE", "COMMENT"):
			p.tableOption(a)
		default:
			p.skip()
		}
	}

	return valueType
}

func (p *parser) sequenceOf(valueType string) *alteration {
	return newParser(p.dialect, fmt.Sprintf(sequenceDefinition, valueType), Session{}).tableDefinition()
}
