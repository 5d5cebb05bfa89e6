package source

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const (
	validateTimeout = 9 * time.Second

	// These limit the tables that are checked, and the problems that are reported. Tasks report the others.
	checkingTime = 5 * time.Second
	maxProblems  = 10
)

func validate(ctx context.Context, cfg Config) error {
	db, err := openDatabase(cfg)
	if err != nil {
		return errors.Join(err, checkKeys(cfg))
	}
	defer func() { _ = db.Close() }()

	warnings := errors.Join(db.Warnings(), idlekeys.Warnings[Config](cfg.Raw, idleKeys(cfg, db.Dialect)))
	warnings = errors.Join(warnings, warnOfLimitedSubquery(cfg, db.Dialect))
	if err := errors.Join(checkKeys(cfg), checkLimits(cfg, db.Dialect)); err != nil {
		return errors.Join(err, warnings)
	}

	ctx, cancel := context.WithTimeout(ctx, validateTimeout)
	defer cancel()
	if err := checkFile(db); err != nil {
		return errors.Join(connectapi.ConfigError(sqldb.URLKey, connectapi.NotConnectedError(err)), warnings)
	}
	if err := db.Check(ctx); err != nil {
		return errors.Join(err, warnings)
	}

	var findings []error
	err = withSession(ctx, db, cfg, func(s *session) error {
		findings = []error{warnOfLateCommits(ctx, s, cfg), checkData(ctx, s, cfg)}
		return nil
	})
	if err != nil {
		findings = append(findings, connectapi.ConfigError(sqldb.URLKey, err))
	}
	return errors.Join(append(findings, warnings)...)
}

// checkKeys returns what is wrong with a configuration whatever the database has.
func checkKeys(cfg Config) error {
	var problems []error
	refuse := func(isWrong bool, key, text string) {
		if isWrong {
			problems = append(problems, connectapi.ConfigError(key, errors.New(text)))
		}
	}
	hasQuery := cfg.query() != ""
	hasNames, hasPatterns := len(cfg.Whitelist)+len(cfg.Blacklist) > 0, len(cfg.IncludeList)+len(cfg.ExcludeList) > 0

	refuse(cfg.Query != "" && cfg.MaskedQuery != "", "query", "set either query or query.masked")
	refuse(hasQuery && (hasNames || hasPatterns), cfg.queryKey(), "set either a query or a list of tables")
	refuse(hasQuery && cfg.TopicPrefix == "", "topic.prefix", "with a query this is the topic; name one")
	refuse(len(cfg.Whitelist) > 0 && len(cfg.Blacklist) > 0, "table.blacklist", "set either this or table.whitelist")
	refuse(hasNames && hasPatterns, "table.include.list",
		"table.include.list and table.exclude.list can't be used with table.whitelist or table.blacklist")

	_, includeErr := compilePatterns("table.include.list", cfg.IncludeList...)
	_, excludeErr := compilePatterns("table.exclude.list", cfg.ExcludeList...)
	return errors.Join(append(problems, includeErr, excludeErr)...)
}

// checkData checks the query, or the tables.
func checkData(ctx context.Context, s *session, cfg Config) error {
	var risks cdc.Risks
	if cfg.query() != "" {
		p, err := makePlan(ctx, s, cfg, sqldb.TableName{})
		if err == nil {
			noteRisks(&risks, p, "")
			return errors.Join(append(risks.Warnings(cfg.lossSettings()), warnOfInexactKey(p, "the query"))...)
		}
		return errors.Join(problemsOf(hideQuery(cfg, err), cfg.queryKey(), "the query")...)
	}

	all, err := listTables(ctx, s)
	if err != nil {
		return connectapi.ConfigError(sqldb.URLKey, err)
	}
	tables, err := selectTables(cfg, s.db, all)
	if err != nil {
		return errors.Join(problemsOf(err, "table.include.list", "the lists")...)
	}

	var problems, warnings []error
	start := time.Now()
	for _, table := range tables {
		if len(problems) >= maxProblems || time.Since(start) > checkingTime {
			break
		}
		p, err := makePlan(ctx, s, cfg, table)
		problems = append(problems, problemsOf(err, "table.whitelist", "table "+table.String())...)
		if err == nil {
			noteRisks(&risks, p, table.String()+".")
		}
		if err == nil && len(warnings) < maxProblems {
			warning := errors.Join(warnOfUnorderedIDs(ctx, s, cfg, table, p), warnOfRowSecurity(ctx, s, table),
				warnOfCopiedTable(ctx, s, cfg, table), warnOfInexactKey(p, "table "+table.String()))
			if warning != nil {
				warnings = append(warnings, warning)
			}
		}
	}
	warnings = append(warnings, warnOfMissingTables(cfg, s.db, all, tables))
	return errors.Join(slices.Concat(problems, warnings, risks.Warnings(cfg.lossSettings()))...)
}

// warnOfInexactKey warns if different rows can get the same key, because a field has fewer digits than its column.
func warnOfInexactKey(p *plan, subject string) error {
	if p.layout == nil {
		return nil
	}

	for _, i := range p.layout.keyFields {
		c, schema := described(p.columns[i], p.table, p.dialect), p.layout.fields[i].schema
		var advice string
		switch k := kindOf(p.dialect, c); {
		case schema.Name() == connectapi.TimestampName && mayHaveMicroseconds(p.dialect, c):
			advice = "set timestamp.granularity=micros_iso_datetime_string"
		case schema.Name() == connectapi.TimeName && mayHaveMicroseconds(p.dialect, c):
			advice = "select it as text in a query"
		case schema.Type() == connectapi.TypeFloat64 && k == numeric && c.Size > float64Digits:
			advice = "set numeric.mapping=none"
		default:
			continue
		}
		text := fmt.Sprintf("the field for key column %s of %s has fewer digits than the column. Rows that differ only in these "+
			"get the same key, so upserts and compaction keep one of them. Unless there are none, %s", c.Name, subject, advice)
		return &connectapi.ConfigWarning{Key: "key.columns", Text: text}
	}
	return nil
}

// float64Digits is the number of digits that a float64 always keeps.
const float64Digits = 15

var declaredDigits = regexp.MustCompile(`\((\d)\)`)

// mayHaveMicroseconds reports whether a column of times can have more than three digits after the seconds.
func mayHaveMicroseconds(d sqldb.Dialect, c sqldb.Column) bool {
	if digits := declaredDigits.FindStringSubmatch(c.Declaration); digits != nil {
		return digits[1] > "3"
	}
	hasWholeSeconds := d.IsMySQL() && c.Declaration != ""
	return !hasWholeSeconds && d != sqldb.SQLite
}

// warnOfRowSecurity warns if PostgreSQL may hide rows of a table from the connector's user.
func warnOfRowSecurity(ctx context.Context, s *session, table sqldb.TableName) error {
	if s.db.Dialect != sqldb.PostgreSQL {
		return nil
	}

	var isActive bool
	row := s.conn.QueryRowContext(ctx, "SELECT row_security_active(to_regclass($1))", s.db.Dialect.QuoteTable(table))
	err := row.Scan(&isActive)
	if err == nil && !isActive {
		return nil
	}

	text := fmt.Sprintf("table %s has row-level security, so only the rows that its policies show to the user are read. "+
		"For all rows, run ALTER ROLE with BYPASSRLS", table)
	if err != nil {
		text = fmt.Sprintf("looking for row-level security of table %s: %v; make sure that the user sees all rows", table, err)
	}
	return &connectapi.ConfigWarning{Key: "connection.user", Text: text}
}

// warnOfCopiedTable warns if the rows of a table are written by transactions that its server of PostgreSQL does not know.
func warnOfCopiedTable(ctx context.Context, s *session, cfg Config, table sqldb.TableName) error {
	key, waits := cfg.lateRowsKey()
	if s.db.Dialect != sqldb.PostgreSQL || cfg.isBulk() || waits {
		return nil
	}

	var what string
	err := s.conn.QueryRowContext(ctx, copiedTableQuery, s.db.Dialect.QuoteTable(table)).Scan(&what)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}

	text := fmt.Sprintf("mode=%s loses a row of %s that appears after a newer one was read: it is %s, so the transactions that "+
		"write it can't be waited for. Read the original, or set %s to more than such a row can be late", cfg.Mode, table, what, key)
	if err != nil {
		text = fmt.Sprintf("finding out whether table %s is a copy of another: %v; if it is one, set %s", table, err, key)
	}
	return &connectapi.ConfigWarning{Key: "mode", Text: text}
}

// warnOfUnorderedIDs warns if a new row of a table can get an id that is not above all earlier ones.
func warnOfUnorderedIDs(ctx context.Context, s *session, cfg Config, table sqldb.TableName, p *plan) error {
	switch {
	case cfg.Mode == "incrementing" && s.db.Dialect == sqldb.PostgreSQL:
		return warnOfCachedIDs(ctx, s, table, p)
	case cfg.Mode == "incrementing" && s.db.Dialect == sqldb.SQLite:
		return warnOfReusedIDs(ctx, s, table, p)
	}
	return nil
}

func warnOfReusedIDs(ctx context.Context, s *session, table sqldb.TableName, p *plan) error {
	var reusesIDs bool
	err := s.conn.QueryRowContext(ctx, reusesIDsQuery, table.Table, p.idColumn.Name).Scan(&reusesIDs)
	if err == nil && !reusesIDs {
		return nil
	}

	text := fmt.Sprintf("if the newest row of table %s is deleted, SQLite gives its id to the next one, which is then lost. "+
		"Declare the column INTEGER PRIMARY KEY AUTOINCREMENT, or use mode=timestamp+incrementing", table)
	if err != nil {
		text = fmt.Sprintf("looking at the key of table %s: %v; make sure that it has AUTOINCREMENT", table, err)
	}
	return &connectapi.ConfigWarning{Key: "mode", Text: text}
}

func warnOfCachedIDs(ctx context.Context, s *session, table sqldb.TableName, p *plan) error {
	var sequence string
	var cache int64
	row := s.conn.QueryRowContext(ctx, cachedSequenceQuery, s.db.Dialect.QuoteTable(table), p.idColumn.Name)
	err := row.Scan(&sequence, &cache)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}

	text := fmt.Sprintf("each session takes %d ids of table %s at once, so if several insert, a new row can have a "+
		"lower id than one that was read, and is lost. Run ALTER SEQUENCE %s CACHE 1, "+
		"or use mode=timestamp+incrementing", cache, table, sequence)
	if err != nil {
		text = fmt.Sprintf("looking for the sequence of table %s: %v; make sure that it has CACHE 1", table, err)
	}
	return &connectapi.ConfigWarning{Key: "mode", Text: text}
}

// problemsOf returns a connectapi.ConfigError for each of the joined errors about a subject. Those without a
// key get one.
func problemsOf(err error, key, subject string) (problems []error) {
	switch e := err.(type) {
	case nil:
		return nil
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			problems = append(problems, problemsOf(part, key, subject)...)
		}
		return problems
	case *connectapi.Error:
		key, err = e.Key, e.Err
	}
	return []error{connectapi.ConfigError(key, fmt.Errorf("checking %s: %w", subject, err))}
}

// warnOfMissingTables names what the lists ask for in vain. That is no error, since it may be created later.
func warnOfMissingTables(cfg Config, db *sqldb.DB, all []listedTable, selected []sqldb.TableName) error {
	var warnings []error
	for _, name := range cfg.Whitelist {
		hasName := func(table sqldb.TableName) bool { return isNamed([]string{name}, db, table) }
		if slices.ContainsFunc(selected, hasName) || len(warnings) == maxProblems {
			continue
		}

		text := fmt.Sprintf("there is no table %s, or the user may not see it; it is read when it appears", name)
		for _, table := range all {
			if hasName(table.TableName) {
				text = fmt.Sprintf("%s is not read because of table.types, schema.pattern or catalog.pattern; "+
					"it is a %s", table.TableName, table.kind)
			}
		}
		warnings = append(warnings, &connectapi.ConfigWarning{Key: "table.whitelist", Text: text})
	}

	if len(selected) == 0 && len(cfg.Whitelist) == 0 {
		text := "no table is selected yet"
		if len(all) > 0 {
			text += fmt.Sprintf("; patterns must match a whole name, such as %s", all[0].TableName)
		}
		return &connectapi.ConfigWarning{Key: "table.include.list", Text: text}
	}
	return errors.Join(warnings...)
}

// warnOfLateCommits warns if nothing keeps the position from passing the rows of an open transaction.
func warnOfLateCommits(ctx context.Context, s *session, cfg Config) error {
	key, waits := cfg.lateRowsKey()
	commitsInOrder := s.db.Dialect == sqldb.SQLite && !cfg.usesTime()
	if cfg.isBulk() || waits || commitsInOrder {
		return nil
	}

	reason, err := whyTransactionsAreUnknown(ctx, s, cfg)
	if err != nil {
		return connectapi.ConfigError("timestamp.xmin.wait", fmt.Errorf("looking for open transactions: %w", err))
	}
	if reason == "" {
		return nil
	}

	text := fmt.Sprintf("mode=%s loses a row that is committed after a newer one was read, and open transactions are "+
		"not waited for: %s. Or set %s to more than the longest transaction takes. A connector that reads "+
		"the binlog or WAL, such as mysql or Debezium's, loses none, and also sees deletes", cfg.Mode, reason, key)
	return &connectapi.ConfigWarning{Key: "mode", Text: text}
}

// whyTransactionsAreUnknown returns "" if the horizon has all open transactions.
func whyTransactionsAreUnknown(ctx context.Context, s *session, cfg Config) (reason string, err error) {
	d := s.db.Dialect
	switch {
	case s.db.IsOceanBase():
		return "the connector can't ask OceanBase for them", nil
	case oldestStatement(d) == "":
		return "the connector can't ask " + d.String() + " for them", nil
	case !cfg.WaitsForOldest:
		return "set timestamp.xmin.wait=true", nil
	case d.IsMySQL():
		if _, err = listInnoDBWriters(ctx, s); lacksProcessPrivilege(err) {
			return "grant PROCESS to the user", nil
		}
		if errors.Is(err, errIncompleteList) { // tasks wait while that lasts, and say so
			return "", nil
		}
		return "", err
	}

	row, err := s.queryRow(ctx, seesAllTransactionsStatement)
	switch {
	case err != nil:
		return "", err
	case row[1] == "t":
		return "a standby does not know them, so read from the primary", nil
	case row[0] != "t":
		return "grant pg_read_all_stats to the user", nil
	}
	return "", nil
}
