package schema

import "strings"

// Dialect contains the properties of a server that decide what a statement means.
type Dialect struct {
	IsMariaDB      bool
	Version        int    // 90704 is 9.7.4; 0 stands for the newest
	LowerCaseNames int    // lower_case_table_names
	Charset        string // character_set_server

	// HasEarlyJSON says that the server writes JSON like MySQL 5.7.20: 1.0 as 1, and some control characters unescaped.
	HasEarlyJSON bool
}

// Session contains the settings of the session that ran a statement.
type Session struct {
	Database         string
	SQLMode          uint64 // as in a query event
	ServerCharset    string // if empty, that of the dialect
	TimeZone         string // empty if the statement has not used it
	LegacyTimestamps bool   // explicit_defaults_for_timestamp is OFF
}

// These are the bits of sql_mode that change the meaning of DDL.
const (
	modeRealAsFloat        = 1 << 0
	modeANSIQuotes         = 1 << 2
	modeOracle             = 1 << 9
	modeMSSQL              = 1 << 10
	modeMaxDB              = 1 << 12
	modeNoBackslashEscapes = 1 << 20
	modeStrictTransTables  = 1 << 21
	modeStrictAllTables    = 1 << 22
	modePadChar            = 1 << 31
	modeEmptyStringIsNull  = 1 << 32 // only in MariaDB
)

// Normalize returns a name as table maps and information_schema spell it.
func (d Dialect) Normalize(id TableID) TableID {
	return TableID{d.normalizeName(id.Database), d.normalizeName(id.Name)}
}

func (d Dialect) normalizeName(name string) string {
	if d.LowerCaseNames == 1 {
		return strings.ToLower(name)
	}

	return name
}

// fold returns the form in which names are compared. With lower_case_table_names=2, the server keeps the case of
// names but ignores it.
func (d Dialect) fold(id TableID) TableID {
	return TableID{d.foldName(id.Database), d.foldName(id.Name)}
}

func (d Dialect) foldName(name string) string {
	if d.LowerCaseNames != 0 {
		return strings.ToLower(name)
	}

	return name
}

// TellsAccentsInNames reports whether names of savepoints that differ only in accents are different names.
func (d Dialect) TellsAccentsInNames() bool {
	return d.isMariaDBSince(11_05_00)
}

func (d Dialect) isMySQLSince(version int) bool {
	return !d.IsMariaDB && (d.Version == 0 || d.Version >= version)
}

func (d Dialect) isMariaDBSince(version int) bool {
	return d.IsMariaDB && (d.Version == 0 || d.Version >= version)
}
