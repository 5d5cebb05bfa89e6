package source

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// innoDBStatusStatement is how MySQL and MariaDB are asked for their transactions. information_schema.innodb_trx would
// be easier to read, but it is a cache that is only renewed after nobody has read it for 0.1 seconds. A monitor, or a
// few dozen connectors, keep it from ever showing a new transaction.
const innoDBStatusStatement = "SHOW ENGINE INNODB STATUS"

var errIncompleteList = errors.New(innoDBStatusStatement + " does not list them all, as when it exceeds 1 MB. " +
	"No rows are read until it does, since those that are committed late could be lost. Turn off " +
	"innodb_status_output_locks, have fewer sessions, or set timestamp.xmin.wait=false and a delay")

// These match the parts of an entry in InnoDB's list, which looks like this after "---TRANSACTION ":
//
//	1290, ACTIVE 12 sec inserting
//	mysql tables in use 1, locked 1
//	LOCK WAIT 2 lock struct(s), heap size 1128, 1 row lock(s), undo log entries 1
//	MySQL thread id 9, OS thread handle 1401, query id 31 localhost root update
//	INSERT INTO ...
var (
	agePattern       = regexp.MustCompile(`^[^,\n]*, ACTIVE (?:\(PREPARED\) )?(\d{1,9}) sec`)
	recoveredPattern = regexp.MustCompile(`^.*\(PREPARED\).* recovered trx`)
	tablesPattern    = regexp.MustCompile(`^.*\nmysql tables in use \d+, locked [1-9]`)
	locksPattern     = regexp.MustCompile(`(\d+) lock struct\(s\).*`)
	sessionPattern   = regexp.MustCompile(`\n\w+ thread id (\d+)`)
)

// innoDBWriter is an open transaction that has locked or changed something, or whose statement is about to.
type innoDBWriter struct {
	id      string
	maxAge  time.Duration
	session string

	// isRecovered is set for a prepared XA transaction without a session. If it has survived a restart of the server,
	// its age counts from there, and so maxAge is too low.
	isRecovered bool
}

// listInnoDBWriters returns the writers that are open now, or errIncompleteList.
func listInnoDBWriters(ctx context.Context, s *session) ([]innoDBWriter, error) {
	var engine, name, status string
	if err := s.conn.QueryRowContext(ctx, marker+innoDBStatusStatement).Scan(&engine, &name, &status); err != nil {
		return nil, err
	}
	return parseInnoDBWriters(status)
}

func parseInnoDBWriters(status string) (writers []innoDBWriter, err error) {
	// A status that is too long loses either the beginning of the list, with this heading, or its own end.
	_, list, hasHeading := strings.Cut(status, "\nLIST OF TRANSACTIONS FOR EACH SESSION:")
	if !hasHeading || !strings.Contains(list, "\nEND OF INNODB MONITOR OUTPUT") {
		return nil, errIncompleteList
	}

	for entry := range strings.SplitSeq(list, "\n---TRANSACTION ") {
		age := agePattern.FindStringSubmatch(entry)
		if age == nil { // it has not started, or is committed
			continue
		}

		// In MariaDB only this age tells how long an INSERT has been in its trigger. The list of processes starts its
		// time again with each statement there.
		locks := locksPattern.FindStringSubmatch(entry)
		hasOnlyRead := locks != nil && locks[1] == "0" && !strings.Contains(locks[0], "undo log entries")
		if hasOnlyRead && !tablesPattern.MatchString(entry) {
			continue
		}

		seconds, _ := strconv.Atoi(age[1]) // the pattern allows only numbers that fit
		writer := innoDBWriter{maxAge: time.Duration(seconds+1) * time.Second, session: "0"}
		writer.id, _, _ = strings.Cut(entry, ",")
		writer.isRecovered = recoveredPattern.MatchString(entry)
		if session := sessionPattern.FindStringSubmatch(entry); session != nil { // a prepared one may have none
			writer.session = session[1]
		}
		writers = append(writers, writer)
	}
	return writers, nil
}
