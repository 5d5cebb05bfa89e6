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
	"github.com/penstockio/penstock/rest/api"
)

// offsetsEditor has the commands for offsets, and what the user wants to do to those of a connector.
type offsetsEditor struct {
	*cluster

	connector string
	request   *api.OffsetsRequest // nil: delete all offsets
	isDryRun  bool
}

func (e *offsetsEditor) offsetsCommand() *cobra.Command {
	return client.ParentCommand("offsets", "Show and change where a connector resumes",
		e.Remote(e.commandForConnectors("get CONNECTOR", "Print the committed offsets", cobra.ExactArgs(1)), e.getOffsets),
		e.setOffsetsCommand(),
		e.resetOffsetsCommand(),
	)
}

func (e *offsetsEditor) getOffsets(ctx context.Context, args []string) error {
	info, err := e.Worker.Offsets(ctx, args[0])
	if err != nil {
		return err
	}

	t := client.NewTable("PARTITION", "OFFSET")
	for _, o := range info.Offsets {
		t.Add(canonicalJSON(o.Partition), canonicalJSON(o.Offset))
	}
	return e.Print(info, t)
}

func (e *offsetsEditor) send(ctx context.Context, options api.OffsetsOptions) (api.OffsetsResult, error) {
	if e.request == nil {
		return e.Worker.ResetOffsets(ctx, e.connector, options)
	}
	return e.Worker.AlterOffsets(ctx, e.connector, *e.request, options)
}

func (e *offsetsEditor) addEditFlags(command *cobra.Command) {
	command.Flags().BoolVar(&e.isDryRun, "dry-run", false, "only show what would change")
	e.AddYesFlag(command)
}

func (e *offsetsEditor) setOffsetsCommand() *cobra.Command {
	command := e.commandForConnectors("set CONNECTOR", "Change offsets; the connector is stopped meanwhile", cobra.ExactArgs(1))
	command.Example = "  penstock connector offsets set lake --to 2026-11-29T10:00 --dry-run\n" +
		"  penstock connector offsets set shop -f offsets.json"
	to := command.Flags().String("to", "", "earliest, latest, "+client.TimeForms)
	file := command.Flags().StringP("file", "f", "", "file with offsets as get -o json prints them, or - for stdin")
	topic := command.Flags().String("topic", "", "with --to: change only the offsets of this topic of a sink")
	command.MarkFlagsOneRequired("to", "file")
	command.MarkFlagsMutuallyExclusive("topic", "file")
	command.MarkFlagsMutuallyExclusive("to", "file")
	e.addEditFlags(command)

	return e.Remote(command, func(ctx context.Context, args []string) (err error) {
		e.connector, e.request = args[0], &api.OffsetsRequest{Topic: *topic}
		if *file != "" {
			e.request.Offsets, err = e.readOffsets(ctx, *file)
		} else if e.request.To, err = client.ParseDestination(*to); err == nil {
			err = e.requirePenstock(ctx, "--to")
		}
		if err != nil {
			return err
		}
		return e.editOffsets(ctx)
	})
}

func (e *offsetsEditor) readOffsets(ctx context.Context, path string) ([]api.OffsetInfo, error) {
	content, err := e.ReadFile(ctx, path)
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

func (e *offsetsEditor) resetOffsetsCommand() *cobra.Command {
	command := e.commandForConnectors("reset CONNECTOR",
		"Delete all offsets, so that the connector starts like a new one", cobra.ExactArgs(1))
	e.addEditFlags(command)

	return e.Remote(command, func(ctx context.Context, args []string) error {
		e.connector = args[0]
		return e.editOffsets(ctx)
	})
}

func (e *offsetsEditor) editOffsets(ctx context.Context) error {
	server, err := e.Worker.Server(ctx)
	if err != nil {
		return err
	}
	preview, change := e.previewOnWorker, e.changeOnWorker
	if server.Penstock == "" {
		preview, change = e.previewInClient, e.changeInClient
	}

	showsPreview := e.isDryRun || !e.IsConfirmed
	if showsPreview {
		result, err := preview(ctx)
		if err != nil {
			return err
		}
		e.NoteWarnings(result.Warnings)
		if e.isDryRun {
			return e.printOffsetChanges(result)
		}

		e.Notef("%s", offsetChangesTable(result))
		if err := e.Confirm(ctx, "change the offsets of "+e.connector+" at "+e.Worker.Base); err != nil {
			return err
		}
	}

	result, err := change(ctx)
	if err != nil {
		return err
	}
	if !showsPreview {
		e.NoteWarnings(result.Warnings)
	}
	return e.printOffsetChanges(result)
}

func (e *offsetsEditor) previewOnWorker(ctx context.Context) (api.OffsetsResult, error) {
	return e.send(ctx, api.OffsetsOptions{DryRun: true, Stop: true})
}

func (e *offsetsEditor) changeOnWorker(ctx context.Context) (api.OffsetsResult, error) {
	return e.send(ctx, api.OffsetsOptions{Stop: true})
}

// previewInClient is the dry run for Kafka Connect, which has none.
func (e *offsetsEditor) previewInClient(ctx context.Context) (api.OffsetsResult, error) {
	result := api.OffsetsResult{Message: "Nothing was changed. Kafka Connect checks new offsets only when they are set."}
	current, err := e.Worker.Offsets(ctx, e.connector)
	if err != nil {
		return result, err
	}

	old := map[string]json.RawMessage{}
	var wanted []api.OffsetInfo
	for _, o := range current.Offsets {
		old[canonicalJSON(o.Partition)] = o.Offset
		wanted = append(wanted, api.OffsetInfo{Partition: o.Partition})
	}
	if e.request != nil {
		wanted = e.request.Offsets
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
func (e *offsetsEditor) changeInClient(ctx context.Context) (result api.OffsetsResult, err error) {
	name := e.connector
	status, err := e.readStatus(ctx, name)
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
			if failure := e.Worker.Do(context.WithoutCancel(ctx), http.MethodPut, name, "/"+verb); failure != nil {
				err = errors.Join(err, fmt.Errorf("%s may still be stopped, so %s it yourself: %w", name, verb, failure))
			}
		}()

		if err := e.Worker.Do(ctx, http.MethodPut, name, "/stop"); err != nil {
			return result, fmt.Errorf("stopping %s: %w", name, err)
		}
	}
	if err := e.await(ctx, []string{name}, goal{state: api.Stopped}, e.Timeout); err != nil {
		return result, err
	}

	preview, err := e.previewInClient(ctx) // only now, since tasks commit when they stop
	if err != nil {
		return result, err
	}
	result, err = e.send(ctx, api.OffsetsOptions{})
	result.Changes = preview.Changes
	return result, err
}

func (e *offsetsEditor) printOffsetChanges(result api.OffsetsResult) error {
	defer e.Notef("%s", result.Message)
	return e.Print(result, offsetChangesTable(result))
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
