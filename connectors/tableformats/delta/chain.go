package delta

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"time"
)

// Spark's default log store for S3 looks whether a commit exists, and then writes it without a condition. So it can overwrite a
// commit that the sink has made in between. To notice that, each commit of the sink has the hash of the one before it.
const (
	parentMember = "penstock.parent" // of commitInfo
	resetMember  = "penstock.reset"  // true in the commit that has dealt with an overwritten one

	checkInterval  = 30 * time.Second // far more than the time between Spark's look and its write
	checkedAtStart = 10               // commits
)

// chain is what the sink knows about overwritten commits.
type chain struct {
	isBroken bool

	grewAt    time.Time // when the last commit was written or first read
	checkedAt time.Time
	atCheck   int64 // the number of commits at that time
	settled   int64 // the commits before this one were old enough when they were checked
}

// checkChainIfDue reads the recent commits again, from the newest on.
func (l *tableLog) checkChainIfDue(ctx context.Context) error {
	c := &l.chain
	if c.isBroken || time.Since(c.checkedAt) < checkInterval {
		return nil
	}
	first, isLastOld := c.settled, time.Since(c.grewAt) >= 2*checkInterval // with a margin, since Load has read it a moment ago
	if c.checkedAt.IsZero() || first > l.commits {
		first = max(l.commits-checkedAtStart, 0)
	}

	var expected string
	for number := l.commits - 1; number >= first && first < l.commits-1; number-- { // hasLastCommit checks a single one
		text, err := l.log.Read(ctx, commitName(number))
		if errors.Is(err, fs.ErrNotExist) { // it has expired
			break
		} else if err != nil {
			return err
		}

		if hash := sha256.Sum256(text); expected != "" && expected != hex.EncodeToString(hash[:]) {
			c.isBroken, l.version = true, nil
			break
		}
		var a action
		_ = json.NewDecoder(bytes.NewReader(text)).Decode(&a) // the sink's commits begin with their commitInfo
		if a.CommitInfo[resetMember] == true {
			break
		}
		expected, _ = a.CommitInfo[parentMember].(string)
	}

	c.checkedAt, c.atCheck, c.settled = time.Now(), l.commits, max(c.atCheck-1, first)
	if isLastOld { // so a table that commits seldom reads no commit again
		c.settled = l.commits
	}
	return nil
}

// link adds the members that tie the next commit to the last one.
func (l *tableLog) link(info map[string]any, isReset bool) {
	switch {
	case isReset:
		info[resetMember] = true
	case l.commits > 0 && l.lastHash != sha256.Sum256(nil):
		info[parentMember] = hex.EncodeToString(l.lastHash[:])
	}
}
