package connectors

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

func (s *Session) listGroupLetters(ctx context.Context, group, from string, limit int) error {
	page, err := s.Worker.GroupLetters(ctx, group, from, limit)
	if err != nil {
		return err
	}

	if page.Next != "" {
		defer s.Notef("There are more: go on with --from %s.", page.Next)
	}
	return s.Print(page, groupLettersTable(page.Items...))
}

func groupLettersTable(letters ...api.GroupLetter) *client.Table {
	t := client.NewTable("ID", "GIVEN UP", "DELIVERIES", "REASON")
	for _, letter := range letters {
		t.Add(letter.ID, letter.Time.Format(time.RFC3339), letter.Deliveries, letter.Reason)
	}
	return t
}

// shownGroupLetter is a dead letter of a share group, with the record to which it refers.
type shownGroupLetter struct {
	api.GroupLetter
	Record api.Record `json:"record"`
}

func (s *Session) showGroupLetter(ctx context.Context, group string, ids []string) error {
	id := ids[0]
	page, err := s.Worker.GroupLetters(ctx, group, id, 1)
	if err != nil {
		return err
	}
	if len(page.Items) == 0 || page.Items[0].ID != id {
		return exit.Errorf(exit.NotFound, "group %s has no dead letter %s: see penstock dlq list --group", group, id)
	}

	letter := page.Items[0]
	search := api.Search{From: strconv.FormatInt(letter.Offset, 10), Partition: &letter.Partition, Limit: 1}
	found, err := s.Worker.Search(ctx, letter.Topic, search)
	if err != nil {
		return fmt.Errorf("reading the record of %s: %w", id, err)
	}
	if len(found.Records) == 0 || found.Records[0].Offset != letter.Offset {
		return exit.Errorf(exit.NotFound, "the record of %s was removed by compaction, or its transaction is not committed", id)
	}

	record := found.Records[0]
	t := groupLettersTable(letter)
	t.Footer = "\n" + describeContent(record.Key, record.Value, record.Headers)
	return s.Print(shownGroupLetter{letter, record}, t)
}

// letterChange is what dlq replay or dlq discard was asked to do for a share group.
type letterChange struct {
	action   api.LetterAction
	ids      []string // none: all
	isDryRun bool
}

func (s *Session) changeGroupLetters(ctx context.Context, group string, change letterChange) (err error) {
	if len(change.ids) == 0 {
		if change.ids, err = s.listGroupLetterIDs(ctx, group); err != nil {
			return err
		}
	}
	if !change.isDryRun && len(change.ids) > 0 {
		deed := fmt.Sprintf("%s %d dead letter(s) of group %s at %s", change.action, len(change.ids), group, s.Worker.Base)
		if err := s.Confirm(ctx, deed); err != nil {
			return err
		}
	}

	all := api.ReplayResult{Items: []api.ReplayOutcome{}}
	for ids := range slices.Chunk(change.ids, api.MaxDeadLetters) {
		var part api.ReplayResult
		if part, err = s.Worker.ChangeGroupLetters(ctx, group, change.action, ids, change.isDryRun); err != nil {
			break
		}
		all.Items = append(all.Items, part.Items...)
	}
	return cmp.Or(err, s.printReplay(all))
}

// listGroupLetterIDs returns the ids for --all. They are listed before any is replayed, since one may fail again.
func (s *Session) listGroupLetterIDs(ctx context.Context, group string) (ids []string, err error) {
	var page api.GroupLetters
	for {
		page, err = s.Worker.GroupLetters(ctx, group, page.Next, api.MaxDeadLetters)
		for _, letter := range page.Items {
			ids = append(ids, letter.ID)
		}
		if err != nil || page.Next == "" {
			return ids, err
		}
	}
}
