package connectors

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/rest/api"
)

func (s *Session) offsetsCommand() *cobra.Command {
	return client.ParentCommand("offsets", "Show and change where a connector resumes",
		s.Remote(s.commandForConnectors("get CONNECTOR", "Print the committed offsets", cobra.ExactArgs(1)), s.getOffsets),
		s.setOffsetsCommand(),
		s.resetOffsetsCommand(),
	)
}

func (s *Session) getOffsets(ctx context.Context, args []string) error {
	info, err := s.Worker.Offsets(ctx, args[0])
	if err != nil {
		return err
	}

	t := client.NewTable("PARTITION", "OFFSET")
	for _, o := range info.Offsets {
		t.Add(canonicalJSON(o.Partition), canonicalJSON(o.Offset))
	}
	return s.Print(info, t)
}

// offsetsEdit is what a user wants to do to the offsets of a connector.
type offsetsEdit struct {
	connector string
	request   *api.OffsetsRequest // nil: delete all offsets
	isDryRun  bool
}

func (e *offsetsEdit) send(ctx context.Context, worker *api.Client, options api.OffsetsOptions) (api.OffsetsResult, error) {
	if e.request == nil {
		return worker.ResetOffsets(ctx, e.connector, options)
	}
	return worker.AlterOffsets(ctx, e.connector, *e.request, options)
}

func (s *Session) addEditFlags(command *cobra.Command) *offsetsEdit {
	edit := &offsetsEdit{}
	command.Flags().BoolVar(&edit.isDryRun, "dry-run", false, "only show what would change")
	s.AddYesFlag(command)
	return edit
}

func (s *Session) setOffsetsCommand() *cobra.Command {
	command := s.commandForConnectors("set CONNECTOR", "Change offsets; the connector is stopped meanwhile", cobra.ExactArgs(1))
	command.Example = "  penstock connector offsets set lake --to 2026-11-29T10:00 --dry-run\n" +
		"  penstock connector offsets set shop -f offsets.json"
	to := command.Flags().String("to", "", "earliest, latest, "+client.TimeForms)
	file := command.Flags().StringP("file", "f", "", "file with offsets as get -o json prints them, or - for stdin")
	topic := command.Flags().String("topic", "", "with --to: change only the offsets of this topic of a sink")
	command.MarkFlagsOneRequired("to", "file")
	command.MarkFlagsMutuallyExclusive("topic", "file")
	command.MarkFlagsMutuallyExclusive("to", "file")
	edit := s.addEditFlags(command)

	return s.Remote(command, func(ctx context.Context, args []string) (err error) {
		edit.connector, edit.request = args[0], &api.OffsetsRequest{Topic: *topic}
		if *file != "" {
			edit.request.Offsets, err = s.readOffsets(ctx, *file)
		} else if edit.request.To, err = client.ParseDestination(*to); err == nil {
			err = s.requirePenstock(ctx, "--to")
		}
		if err != nil {
			return err
		}
		return s.editOffsets(ctx, edit)
	})
}

func (s *Session) readOffsets(ctx context.Context, path string) ([]api.OffsetInfo, error) {
	content, err := s.ReadFile(ctx, path)
	if err == nil {
		err = textfile.CheckUTF8(content)
	}
	if err != nil {
		return nil, exit.UsageErrorf("reading the offsets: %w", err)
	}

	var info api.OffsetsInfo
	if err := json.Unmarshal(content, &info); err != nil {
		return nil, exit.UsageErrorf("reading %s as JSON: %w", path, err)
	}

	// A misspelled "offset" must not be taken for null, which deletes.
	isIncomplete := func(o api.OffsetInfo) bool { return o.Partition == nil || o.Offset == nil }
	if len(info.Offsets) == 0 || slices.ContainsFunc(info.Offsets, isIncomplete) {
		return nil, exit.UsageErrorf(`%s must look like {"offsets": [{"partition": {…}, "offset": {…}}]}`, path)
	}
	return info.Offsets, nil
}

func (s *Session) resetOffsetsCommand() *cobra.Command {
	command := s.commandForConnectors("reset CONNECTOR",
		"Delete all offsets, so that the connector starts like a new one", cobra.ExactArgs(1))
	edit := s.addEditFlags(command)

	return s.Remote(command, func(ctx context.Context, args []string) error {
		edit.connector = args[0]
		return s.editOffsets(ctx, edit)
	})
}

func (s *Session) editOffsets(ctx context.Context, edit *offsetsEdit) error {
	server, err := s.Worker.Server(ctx)
	if err != nil {
		return err
	}
	preview, change := s.previewOnWorker, s.changeOnWorker
	if server.Penstock == "" {
		preview, change = s.previewInClient, s.changeInClient
	}

	showsPreview := edit.isDryRun || !s.IsConfirmed
	if showsPreview {
		result, err := preview(ctx, edit)
		if err != nil {
			return err
		}
		s.NoteWarnings(result.Warnings)
		if edit.isDryRun {
			return s.printOffsetChanges(result)
		}

		s.Notef("%s", offsetChangesTable(result))
		if err := s.Confirm(ctx, "change the offsets of "+edit.connector+" at "+s.Worker.Base); err != nil {
			return err
		}
	}

	result, err := change(ctx, edit)
	if err != nil {
		return err
	}
	if !showsPreview {
		s.NoteWarnings(result.Warnings)
	}
	return s.printOffsetChanges(result)
}

func (s *Session) previewOnWorker(ctx context.Context, edit *offsetsEdit) (api.OffsetsResult, error) {
	return edit.send(ctx, s.Worker, api.OffsetsOptions{DryRun: true, Stop: true})
}

func (s *Session) changeOnWorker(ctx context.Context, edit *offsetsEdit) (api.OffsetsResult, error) {
	return edit.send(ctx, s.Worker, api.OffsetsOptions{Stop: true})
}

// previewInClient is the dry run for Kafka Connect, which has none.
func (s *Session) previewInClient(ctx context.Context, edit *offsetsEdit) (api.OffsetsResult, error) {
	result := api.OffsetsResult{Message: "Nothing was changed. Kafka Connect checks new offsets only when they are set."}
	current, err := s.Worker.Offsets(ctx, edit.connector)
	if err != nil {
		return result, err
	}

	old := map[string]json.RawMessage{}
	var wanted []api.OffsetInfo
	for _, o := range current.Offsets {
		old[canonicalJSON(o.Partition)] = o.Offset
		wanted = append(wanted, api.OffsetInfo{Partition: o.Partition})
	}
	if edit.request != nil {
		wanted = edit.request.Offsets
	}

	for _, o := range wanted {
		change := api.OffsetChange{Partition: o.Partition, Old: old[canonicalJSON(o.Partition)], New: o.Offset}
		change.Effect = describeEffect(canonicalJSON(change.Old), canonicalJSON(change.New))
		result.Changes = append(result.Changes, change)
	}
	return result, nil
}

func describeEffect(before, after string) string {
	switch {
	case before == after:
		return "none"
	case after == "":
		return "the offset is deleted"
	case before == "":
		return "the offset is added"
	}
	return "the offset is replaced"
}

// changeInClient changes offsets in Kafka Connect, where the connector has to be stopped for that. Afterwards the
// connector gets its former state, also if the change fails or the user interrupts it.
func (s *Session) changeInClient(ctx context.Context, edit *offsetsEdit) (result api.OffsetsResult, err error) {
	name := edit.connector
	status, err := s.readStatus(ctx, name)
	if err != nil {
		return result, err
	}

	if state := status.Connector.State; state != api.Stopped {
		verb, isKnown := map[api.State]string{api.Running: "resume", api.Paused: "pause"}[state]
		if !isKnown {
			return result, exit.Errorf(exit.Refused,
				"%s is %s, which does not tell whether it should run afterwards: stop it first", name, state)
		}
		defer func() {
			if failure := s.Worker.Do(context.WithoutCancel(ctx), http.MethodPut, name, "/"+verb); failure != nil {
				err = errors.Join(err, fmt.Errorf("%s may still be stopped, so %s it yourself: %w", name, verb, failure))
			}
		}()

		if err := s.Worker.Do(ctx, http.MethodPut, name, "/stop"); err != nil {
			return result, fmt.Errorf("stopping %s: %w", name, err)
		}
	}
	if err := s.await(ctx, []string{name}, goal{state: api.Stopped}, s.Timeout); err != nil {
		return result, err
	}

	preview, err := s.previewInClient(ctx, edit) // only now, since tasks commit when they stop
	if err != nil {
		return result, err
	}
	result, err = edit.send(ctx, s.Worker, api.OffsetsOptions{})
	result.Changes = preview.Changes
	return result, err
}

func (s *Session) printOffsetChanges(result api.OffsetsResult) error {
	defer s.Notef("%s", result.Message)
	return s.Print(result, offsetChangesTable(result))
}

func offsetChangesTable(result api.OffsetsResult) *client.Table {
	t := client.NewTable("PARTITION", "OLD", "NEW", "EFFECT")
	for _, c := range result.Changes {
		t.Add(canonicalJSON(c.Partition), canonicalJSON(c.Old), canonicalJSON(c.New), c.Effect)
	}
	return t
}

// canonicalJSON returns a value with its members sorted and without spaces, or "" for null.
func canonicalJSON(raw json.RawMessage) string {
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil || value == nil {
		return ""
	}

	encoded, _ := json.Marshal(value) // it has just been decoded
	return string(encoded)
}
