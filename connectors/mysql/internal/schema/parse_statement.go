package schema

import (
	"cmp"
	"encoding/hex"
	"fmt"
)

// anyStatement reads a statement as far as it matters, and returns its kind.
func (p *parser) anyStatement() Kind {
	for p.accept("SET STATEMENT") {
		p.statement.hasOwnSettings = true
		p.skipUntil("FOR")
		p.expect("FOR")
	}

	switch {
	case p.isAt("BEGIN NOT ATOMIC"):
		return Other
	case p.accept("BEGIN", "START TRANSACTION"):
		return Begin
	case p.accept("COMMIT"):
		return Commit

	case p.accept("SAVEPOINT"):
		p.statement.Savepoint = p.next().text
		return Savepoint

	case p.accept("ROLLBACK TO", "ROLLBACK WORK TO"):
		if p.peek(1).kind != endToken {
			p.accept("SAVEPOINT")
		}
		p.statement.Savepoint = p.next().text
		return RollbackToSavepoint

	case p.accept("ROLLBACK"):
		return Rollback
	case p.accept("XA"):
		return p.xa()
	case p.accept("CREATE"):
		return p.create()
	case p.accept("ALTER"):
		return p.alter()
	case p.accept("DROP"):
		return p.drop()

	case p.accept("RENAME TABLE", "RENAME TABLES"):
		ifExists := p.accept("IF EXISTS")
		p.list(func() { p.rename(ifExists) })
		return Definition

	case p.accept("TRUNCATE TABLE", "TRUNCATE"):
		p.target()
		return Truncate

	default:
		return p.rowChange()
	}
}

func (p *parser) addOperation(o operation) {
	p.statement.operations = append(p.statement.operations, o)
}

func (p *parser) xa() Kind {
	var kind Kind
	switch {
	case p.accept("START", "BEGIN"):
		kind = XAStart
	case p.accept("END"):
		kind = XAEnd
	case p.accept("COMMIT"):
		kind = XACommit
	case p.accept("ROLLBACK"):
		kind = XARollback
	default:
		return Other
	}

	global, branch, format := p.xidPart(), "", "1"
	if p.accept(",") {
		branch = p.xidPart()
	}
	if p.accept(",") {
		format = p.next().text
	}
	p.statement.XID = fmt.Sprintf("X'%s',X'%s',%s", global, branch, format)

	return kind
}

func (p *parser) xidPart() string {
	t := p.next()
	if t.kind == binaryToken {
		return t.text
	}

	return hex.EncodeToString([]byte(t.text))
}

func (p *parser) create() Kind {
	replaces := p.accept("OR REPLACE")
	p.accept("ONLINE", "OFFLINE")

	switch {
	case p.accept("TEMPORARY TABLE"):
		p.accept("IF NOT EXISTS")
		p.statement.createdTemporary = []TableID{p.tableID()}
		p.skipUntil("SELECT", "( SELECT")
		p.statement.CopiesRows = !p.isAtEnd()
		return Other

	case p.accept("TABLE", "EXTERNAL TABLE"):
		p.createTable()
	case p.accept("SEQUENCE"):
		p.createSequence()

	case p.isAt("INDEX", "UNIQUE", "FULLTEXT", "SPATIAL INDEX", "VECTOR INDEX"):
		index := p.indexHead()
		p.expect("ON")
		id := p.target()
		p.indexBody(&index)

		a := p.newAlteration()
		a.addedIndexes = []indexSpec{index}
		if replaces {
			a.droppedIndexes = []dropSpec{{name: index.Name, ifExists: true}}
		}
		p.addOperation(alterTable{id, a, p.statement})

	case p.accept("DATABASE", "SCHEMA"):
		ifNotExists := p.accept("IF NOT EXISTS")
		name := p.databaseName()
		if replaces {
			p.dropDatabase(name)
		}
		p.addOperation(setDatabase{name, cmp.Or(p.databaseOptions(), p.serverCharset()), ifNotExists})

	default:
		return Other
	}

	return Definition
}

func (p *parser) alter() Kind {
	p.accept("ONLINE", "OFFLINE")
	p.statement.DropsRows = p.accept("IGNORE")
	p.accept("ONLINE")

	switch {
	case p.accept("TABLE"):
		p.alterTable()
	case p.accept("SEQUENCE"):
		p.alterSequence()

	case p.accept("DATABASE", "SCHEMA"):
		isAtOption := p.isAt("CHARSET", "COMMENT", "ENCRYPTION") && (p.peek(1).is("=") || p.peek(2).kind == endToken)
		if !isAtOption && !p.isAt("DEFAULT", "CHARACTER", "CHAR", "COLLATE", "READ") {
			p.databaseName()
		}
		if charset := p.databaseOptions(); charset != "" {
			p.addOperation(setDatabase{name: p.statement.Database, charset: charset})
		}

	default:
		return Other
	}

	return Definition
}

func (p *parser) drop() Kind {
	p.accept("ONLINE", "OFFLINE")

	switch {
	case p.accept("TEMPORARY TABLE"):
		p.accept("IF EXISTS")
		p.list(func() { p.statement.droppedTemporary = append(p.statement.droppedTemporary, p.tableID()) })
		return Other

	case p.accept("SEQUENCE"):
		p.accept("IF EXISTS")
		p.list(func() { p.addOperation(dropSequence{p.target()}) })

	case p.accept("TABLE", "TABLES"):
		p.accept("IF EXISTS")
		p.list(func() { p.addOperation(dropTable{p.target()}) })

	case p.accept("INDEX"):
		a := p.newAlteration()
		a.droppedIndexes = []dropSpec{p.dropSpec()}
		p.expect("ON")
		p.addOperation(alterTable{p.target(), a, p.statement})

	case p.accept("DATABASE", "SCHEMA"):
		p.accept("IF EXISTS")
		p.dropDatabase(p.databaseName())

	default:
		return Other
	}

	p.skipUntil()

	return Definition
}

func (p *parser) rename(ifExists bool) {
	from := p.target()
	p.skipWait()
	p.expect("TO")
	p.addOperation(renameTable{from, p.target(), ifExists})
}

func (p *parser) databaseName() string {
	p.statement.Database = p.dialect.normalizeName(p.name())
	return p.statement.Database
}

func (p *parser) dropDatabase(name string) {
	p.statement.dropsDatabase = true
	p.addOperation(dropDatabase{name})
}

// databaseOptions reads the rest of the statement, and returns the character set if it names one.
func (p *parser) databaseOptions() string {
	var charset string
	for !p.isAtEnd() {
		if !p.acceptCharset(&charset) {
			p.skip()
		}
	}

	if charset == inheritedCharset {
		return p.serverCharset()
	}

	return charset
}

func (p *parser) serverCharset() string {
	return normalizeCharset(cmp.Or(p.session.ServerCharset, p.dialect.Charset))
}
