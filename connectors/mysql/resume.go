package mysql

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// lostLogError means that the server's log does not have the changes after the offset.
type lostLogError struct {
	position  binlog.Position
	time      time.Time
	reason    string
	connector string

	isReplaced bool // the server may lack data that was read from it
}

func (e *lostLogError) Error() string {
	return fmt.Sprintf("the binlog cannot be followed from %s, where the connector stood at %s: %s. "+
		"Take a new snapshot with `penstock connector offsets reset %s`; snapshot.mode=when_needed does so by itself. %s. "+
		"To remove them afterwards, run %s",
		e.position, e.time.UTC().Format(time.RFC3339), e.reason, e.connector, deletedRowsStay,
		relational.ReplaceCommand(e.connector, cdc.AllTables))
}

const deletedRowsStay = "Rows that were deleted meanwhile get no event, and stay in the sinks' targets"

func (t *task) lostLog(format string, args ...any) *lostLogError {
	return &lostLogError{
		position:  t.offset.Position,
		time:      time.Unix(t.offset.Seconds, 0),
		reason:    fmt.Sprintf(format, args...),
		connector: t.settings.ConnectorName(),
	}
}

// replacedLog is lostLog for a server that looks restored or replaced.
func (t *task) replacedLog(format string, args ...any) error {
	lost := t.lostLog(format, args...)
	lost.isReplaced = true
	return lost
}

// logMatch says how the file and position of an offset relate to a server's log.
type logMatch int

const (
	logVerified   logMatch = iota // it has the very event that the offset remembers
	logUnverified                 // it has the position, but the offset remembers no event
	logPurged                     // all its files are newer
	logRewritten                  // it ends earlier, or has other events there
	logOfOtherServer
)

// locateOffset returns the request that continues the log after the offset, or a lostLogError. If the request is by
// GTIDs, its From is a position at or before the first transaction that will come.
func (t *task) locateOffset(ctx context.Context) (binlog.Request, error) {
	files, err := t.conn.LogFiles()
	if err != nil {
		return binlog.Request{}, err
	}
	match, err := t.matchLog(ctx, files)
	if err != nil {
		return binlog.Request{}, err
	}
	usesGTIDs, err := t.conn.UsesGTIDs()
	if err != nil {
		return binlog.Request{}, err
	}

	byPosition := binlog.Request{From: t.offset.Position}
	byGTIDs := binlog.Request{From: binlog.Position{File: files[0].File, Pos: binlog.FirstEvent}}
	hasPosition := match == logVerified || match == logUnverified
	hasGTIDs := usesGTIDs && !t.settings.IgnoresGTIDs && t.offset.GTIDText() != ""

	if hasPosition && t.conn.Dialect.IsMariaDB {
		there, err := t.conn.MariaDBGTIDsAt(t.offset.Position)
		if err != nil {
			return byPosition, err
		}
		if !hasGTIDs || there != nil && there.Equal(t.offset.GTIDs) {
			t.offset.GTIDs = there
			return byPosition, nil
		}
	} else if match == logVerified || hasPosition && !hasGTIDs {
		return byPosition, t.checkUnloggedGTIDs()
	}

	if hasGTIDs && !hasPosition {
		if err := t.detectInheritedID(ctx, files); err != nil {
			return byGTIDs, err
		}
	}

	// A server whose log was rewritten gives the same GTIDs to other transactions.
	isSameServer := t.offset.Server == t.conn.Identity
	if !hasGTIDs || match == logRewritten && isSameServer {
		return byPosition, t.explainMismatch(match, files)
	}

	if match == logPurged && isSameServer {
		before, err := t.conn.PurgedGTIDs(byGTIDs.From)
		if err != nil {
			return byGTIDs, err
		}
		if before == nil || !before.Contain(t.offset.GTIDs) { // the files were not purged, but reset to a higher number
			return byGTIDs, t.explainMismatch(logRewritten, files)
		}
	}

	if t.conn.Dialect.IsMariaDB {
		byGTIDs.After, err = t.checkMariaDBGTIDs(byGTIDs.From)
	} else {
		byGTIDs.After, err = t.checkMySQLGTIDs(byGTIDs.From)
	}
	return byGTIDs, err
}

func (t *task) matchLog(ctx context.Context, files []binlog.Position) (logMatch, error) {
	o := &t.offset
	i := slices.IndexFunc(files, func(end binlog.Position) bool { return end.File == o.Position.File })
	hasPosition := i >= 0 && o.Position.Pos <= files[i].Pos

	// A copy of a server with its logs has another identity, but the same events.
	if hasPosition && o.Fingerprint.Start != 0 {
		found, err := t.conn.FingerprintAt(ctx, binlog.Position{File: o.Position.File, Pos: o.Fingerprint.Start})
		isConclusive := o.Server == t.conn.Identity || o.Fingerprint.Start > binlog.FirstEvent
		if err != nil || found == o.Fingerprint && isConclusive {
			return logVerified, err
		}
	}

	switch {
	case o.Server != "" && o.Server != t.conn.Identity:
		return logOfOtherServer, nil
	case i < 0 && t.conn.Order.IsBefore(o.Position, files[0]):
		return logPurged, nil
	case hasPosition && o.Fingerprint.Start == 0:
		return logUnverified, nil
	}
	return logRewritten, nil
}

func (t *task) retentionAdvice() string {
	retention, _ := t.conn.Retention() // after an error, the advice is that for most servers
	return "Raise " + retention.Setting() + " to keep logs longer"
}

func (t *task) explainMismatch(match logMatch, files []binlog.Position) error {
	switch match {
	case logPurged:
		return t.lostLog("that file was purged, and the oldest is %s. %s", files[0].File, t.retentionAdvice())
	case logOfOtherServer:
		return t.replacedLog("that is a position of server %s, but this is server %s, and there are no GTIDs to go by",
			t.offset.Server, t.conn.Identity)
	}
	return t.replacedLog("the binlog, which now ends at %s, does not have the events that were read from it. It was reset, "+
		"restored from a backup or cut short by a crash, or it is that of another server", files[len(files)-1])
}

// checkMySQLGTIDs returns the GTIDs to continue after. The server must have all transactions that were read, and must
// not have purged others. Sources that the configuration excludes do not count.
func (t *task) checkMySQLGTIDs(logStart binlog.Position) (mysql.GTIDSet, error) {
	read := server.QuoteText(t.offset.GTIDText())
	row, err := t.conn.Row(2, fmt.Sprintf(
		"SELECT GTID_SUBTRACT(%[1]s, @@global.gtid_executed), GTID_SUBTRACT(@@global.gtid_purged, %[1]s)", read))
	if err != nil {
		return nil, fmt.Errorf("comparing GTIDs: %w", err)
	}

	unknown, purged := row[0], row[1]
	if gtids := t.includedGTIDs(unknown); gtids != "" {
		return nil, t.missingTransactions(gtids)
	}
	if gtids := t.includedGTIDs(purged); gtids != "" {
		return nil, t.purgedTransactions(gtids, logStart)
	}
	return t.conn.GTIDs(fmt.Sprintf("GTID_SUBTRACT(CONCAT(%s, ',', %s), %s)",
		read, server.QuoteText(purged), server.QuoteText(unknown)))
}

// includedGTIDs returns the parts of a set of MySQL whose sources pass the filter.
func (t *task) includedGTIDs(set string) string {
	parts := slices.DeleteFunc(strings.Fields(strings.ReplaceAll(set, ",", " ")), func(part string) bool {
		source, _, _ := strings.Cut(part, ":")
		return !t.settings.GTIDSources(source)
	})
	return strings.Join(parts, ",")
}

// checkMariaDBGTIDs is checkMySQLGTIDs for MariaDB, which has one sequence of transactions in each domain.
func (t *task) checkMariaDBGTIDs(logStart binlog.Position) (mysql.GTIDSet, error) {
	purged, err := t.conn.PurgedGTIDs(logStart)
	if err != nil {
		return nil, err
	}
	logged, err := t.conn.GTIDs("@@global.gtid_binlog_pos")
	if err != nil {
		return nil, err
	}
	applied, err := t.conn.GTIDs("@@global.gtid_slave_pos")
	if err != nil {
		return nil, err
	}

	start := t.offset.GTIDs.Clone()
	isIncluded := func(g *mysql.MariadbGTID) bool {
		return t.settings.GTIDSources(fmt.Sprintf("%d-%d", g.DomainID, g.ServerID))
	}
	for domain, read := range domainsOf(start) {
		// A domain that was deleted is still listed at the start of older files.
		last := cmp.Or(domainsOf(logged)[domain], domainsOf(purged)[domain])
		if last == nil && isSameGTID(domainsOf(applied)[domain], read) {
			continue // a replica has applied exactly what was read, so its log need not have it
		}
		if last == nil || last.SequenceNumber < read.SequenceNumber {
			if isIncluded(read) {
				return nil, t.missingTransactions("up to " + read.String())
			}
			delete(domainsOf(start), domain)
		}
	}

	for domain, gone := range domainsOf(purged) {
		if read := domainsOf(start)[domain]; read == nil || read.SequenceNumber < gone.SequenceNumber {
			if isIncluded(gone) {
				return nil, t.purgedTransactions("up to "+gone.String(), logStart)
			}
			domainsOf(start)[domain] = gone
		}
	}
	return start, t.noteSkippedTransactions()
}

// noteSkippedTransactions notes at a failover that MariaDB may skip transactions. It skips those that were made on the new server
// while it was a replica, and its GTIDs only show whether it has made any of its own, and not when. It also skips those that it
// had before its binlog was reset, since unlike MySQL it then forgets their GTIDs.
func (t *task) noteSkippedTransactions() error {
	if t.offset.Server == t.conn.Identity {
		return nil
	}
	row, err := t.conn.Row(2, "SELECT @@gtid_strict_mode, @@global.gtid_binlog_state")
	if err != nil {
		return err
	}

	isStrict, state := row[0] != "0", row[1]
	var reason string
	switch {
	case !hasLoggedAll(state, t.offset.GTIDs):
		reason = "the server's binlog was reset or begun after the last transaction that was read, so it may lack later ones"
	case !isStrict && strings.Contains(state, "-"+t.conn.Identity+"-"):
		reason = "the server may have made errant transactions while it was a replica, which gtid_strict_mode would prevent"
	default:
		return nil
	}

	if t.replicas != nil {
		t.skipReason = reason
	} else {
		t.log.Warn("some transactions may get no events after this failover, since " + reason)
	}
	return nil
}

// hasLoggedAll reports whether MariaDB's gtid_binlog_state has reached some GTIDs. That state has the last GTID of each server
// in each domain, also of purged files.
func hasLoggedAll(state string, read mysql.GTIDSet) bool {
	unlogged := maps.Clone(domainsOf(read))
	for text := range strings.SplitSeq(state, ",") {
		logged, err := mysql.ParseMariadbGTID(text)
		if err != nil {
			return false
		}
		if g := unlogged[logged.DomainID]; g != nil && g.ServerID == logged.ServerID && g.SequenceNumber <= logged.SequenceNumber {
			delete(unlogged, logged.DomainID)
		}
	}
	return len(unlogged) == 0
}

// addEarlierGTIDs adds the GTIDs with which MySQL begins a file to those that were read.
func (t *task) addEarlierGTIDs(earlier mysql.GTIDSet) (err error) {
	o := &t.offset
	if o.GTIDs == nil {
		// The GTIDs of a loaded dump are only among the purged ones.
		if o.GTIDs, err = t.conn.PurgedGTIDs(binlog.Position{}); err != nil || o.GTIDs == nil {
			return err
		}
	}

	return o.GTIDs.Update(earlier.String())
}

// forgetDeletedDomains is called with the domains that MariaDB lists at the start of a file. One that it no longer lists
// was deleted with DELETE_DOMAIN_ID, and counts from 1 if it is used again.
func (s *stream) forgetDeletedDomains(listed []uint32) {
	for _, domain := range s.domains {
		if !slices.Contains(listed, domain) {
			delete(domainsOf(s.offset.GTIDs), domain)
		}
	}
	s.domains = listed
}

// checkUnloggedGTIDs returns an error if MySQL counts transactions as purged that were never in its log.
func (t *task) checkUnloggedGTIDs() error {
	if t.offset.GTIDs == nil || t.settings.IgnoresGTIDs {
		return nil
	}

	unlogged, err := t.conn.Value("GTID_SUBTRACT(@@global.gtid_purged, " + server.QuoteText(t.offset.GTIDText()) + ")")
	if gtids := t.includedGTIDs(unlogged); gtids != "" {
		return t.lostLog("transactions %s are purged and were not read. If they come from a dump that was loaded, "+
			"and do not matter, name their source in gtid.source.excludes", gtids)
	}
	return err
}

// domainsOf returns the last GTID of each domain in a set of MariaDB.
func domainsOf(set mysql.GTIDSet) map[uint32]*mysql.MariadbGTID {
	if set, ok := set.(*mysql.MariadbGTIDSet); ok {
		return set.Sets
	}
	return nil
}

// missingTransactions returns the error for a server that lacks transactions which were read.
func (t *task) missingTransactions(gtids string) error {
	isBehind, err := t.isReplicaBehind()
	if err != nil {
		return err
	}
	if isBehind {
		return fmt.Errorf("%w: server %s does not have transactions %s yet. If that lasts, see SHOW REPLICA STATUS there",
			errReplicaBehind, t.conn.Identity, gtids)
	}

	return t.replacedLog("transactions %s were read, but this server's binlog does not have them. It was restored from a backup, "+
		"or they are errant. If it is only a replica that is behind, the task goes on when it has caught up", gtids)
}

func (t *task) purgedTransactions(gtids string, logStart binlog.Position) error {
	return t.lostLog("transactions %s were not read yet, and their files are purged; the oldest on the server is %s. %s",
		gtids, logStart.File, t.retentionAdvice())
}
