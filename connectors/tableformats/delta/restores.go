package delta

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/penstockio/penstock/connectors/internal/filestore"
)

// A RESTORE gives a table earlier rows. If it restores the metadata too, and a pipeline has its state there, the state fits those
// rows. Otherwise the state claims changes that the table has lost. So the sink looks at all commits since its own last one. If the
// state is in a domain and another engine has removed some of those commits from the log, they may have had a RESTORE.
const (
	engineName     = "Penstock"
	restoredMember = "penstock.restored" // true in the sink's commits between a RESTORE and the commit that deals with it
)

// authorship is what the log shows since the sink's last commit.
type authorship struct {
	ownCommits int64 // the number of that commit plus one; 0 if the log has none
	isRestored bool
}

// mayLackChanges reports whether the table may have older rows than its state says.
func (s *snapshot) mayLackChanges() bool {
	return s.isRestored || s.ownCommits == 0 && s.domains[replicaProperty] != nil
}

// commitTraits collects what the actions of one commit say about restores.
type commitTraits struct {
	info        map[string]any
	hasMetadata bool
}

func (c *commitTraits) add(a *action) {
	if a.CommitInfo != nil {
		c.info = a.CommitInfo
	}
	c.hasMetadata = c.hasMetadata || a.Metadata != nil
}

func (c *commitTraits) isOwn() bool { return c.info["engineInfo"] == engineName }

// noteAuthor is called for the commits of the log in their order.
func (s *snapshot) noteAuthor(number int64, c commitTraits) {
	switch {
	case c.isOwn():
		s.authorship = authorship{ownCommits: number + 1, isRestored: c.info[restoredMember] == true}
	case c.info["operation"] == "RESTORE":
		s.isRestored = !c.hasMetadata || s.domains[replicaProperty] != nil
	}
}

// noteAuthorsOfCheckpoint reads the commits that the checkpoint stands for, back to the sink's last one. lastText is that of the
// checkpoint's own commit, and entries are the files of the log.
func (l *tableLog) noteAuthorsOfCheckpoint(ctx context.Context, lastText []byte, entries []filestore.Entry) error {
	var numbers []int64
	var commits []commitTraits
	for _, e := range slices.Backward(entries) {
		number, rest, isNumbered := splitName(e.Name)
		if !isNumbered || rest != "json" || number >= l.commits {
			continue
		}

		text := lastText
		if number < l.commits-1 {
			var err error
			if text, err = l.log.Read(ctx, e.Name); errors.Is(err, fs.ErrNotExist) {
				break
			} else if err != nil {
				return err
			}
		}

		var c commitTraits
		_ = parseCommit(text, c.add) // the checkpoint replaces a damaged commit
		if c.isOwn() || c.info["operation"] == "RESTORE" {
			numbers, commits = append(numbers, number), append(commits, c)
		}
		if c.isOwn() {
			break
		}
	}

	for i, c := range slices.Backward(commits) {
		l.noteAuthor(numbers[i], c)
	}
	return nil
}
