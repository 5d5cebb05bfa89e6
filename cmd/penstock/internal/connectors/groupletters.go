package connectors

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

func (d *deadLetterCommands) listGroupLetters(ctx context.Context, group string, _ []string) error {
	page, err := d.Worker.GroupLetters(ctx, group, d.from, d.limit)
	if err != nil {
		return err
	}

	if page.Next != "" {
		defer d.Notef("There are more: go on with --from %s.", page.Next)
	}
	return d.Print(page, groupLettersTable(page.Items...))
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

func (d *deadLetterCommands) showGroupLetter(ctx context.Context, group string, ids []string) error {
	id := ids[0]
	page, err := d.Worker.GroupLetters(ctx, group, id, 1)
	if err != nil {
		return err
	}
	if len(page.Items) == 0 || page.Items[0].ID != id {
		return exit.Errorf(exit.NotFound, "group %s has no dead letter %s: see penstock dlq list --group", group, id)
	}

	letter := page.Items[0]
	search := api.Search{From: strconv.FormatInt(letter.Offset, 10), Partition: &letter.Partition, Limit: 1}
	found, err := d.Worker.Search(ctx, letter.Topic, search)
	if err != nil {
		return fmt.Errorf("reading the record of %s: %w", id, err)
	}
	if len(found.Records) == 0 || found.Records[0].Offset != letter.Offset {
		return exit.Errorf(exit.NotFound, "the record of %s was removed by compaction, or its transaction is not committed", id)
	}

	record := found.Records[0]
	t := groupLettersTable(letter)
	t.Footer = "\n" + describeContent(record.Key, record.Value, record.Headers)
	return d.Print(shownGroupLetter{letter, record}, t)
}

// changeGroupLetters replays or discards some dead letters of a share group, or all if there are no ids.
func (d *deadLetterCommands) changeGroupLetters(ctx context.Context, group string, action api.LetterAction, ids []string) (err error) {
	if len(ids) == 0 {
		if ids, err = d.listGroupLetterIDs(ctx, group); err != nil {
			return err
		}
	}

	deed := fmt.Sprintf("%s %d dead letter(s) of group %s at %s", action, len(ids), group, d.Worker.Base)
	return d.changeInParts(ctx, deed, ids, func(ids []string) (api.ReplayResult, error) {
		return d.Worker.ChangeGroupLetters(ctx, group, action, ids, d.isDryRun)
	})
}

// listGroupLetterIDs returns the ids for --all. They are listed before any is replayed, since one may fail again.
func (d *deadLetterCommands) listGroupLetterIDs(ctx context.Context, group string) (ids []string, err error) {
	var page api.GroupLetters
	for {
		page, err = d.Worker.GroupLetters(ctx, group, page.Next, api.MaxDeadLetters)
		for _, letter := range page.Items {
			ids = append(ids, letter.ID)
		}
		if err != nil || page.Next == "" {
			return ids, err
		}
	}
}
