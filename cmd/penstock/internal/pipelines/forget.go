package pipelines

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) pipelineForgetCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "forget NAME TABLE {COLUMN=VALUE... | --keys FILE}",
		Short: "Remove the past of deleted rows from all targets",
		Long: `Removes all that the targets still have of rows that the source has deleted: histories, marked rows, archived tables,
and the old files and snapshots of lakes. Then it reads the targets again, and reports what it can't reach.
It exits with 1 if it knows of a place that it has not searched, such as a removed target or one for change events.
Give a key as the source had it, with all its columns. Without --yes it only shows what it would remove.`,
		Example: `  penstock pipeline forget shop customers id=42 --yes
  penstock pipeline forget shop customers --keys ids.csv --remove-tags --yes`,
		Args: cobra.MinimumNArgs(2),
	}
	var request api.ForgetRequest
	within := addWithinFlag(command)
	path := command.Flags().String("keys", "", "CSV `file` with the key's columns in its header, or - for stdin")
	command.Flags().BoolVarP(&request.IsConfirmed, "yes", "y", false, "remove the rows, which can't be undone")
	command.Flags().BoolVar(&request.RemovesTags, "remove-tags", false, "also remove the tags whose snapshots have the rows")
	command.Flags().BoolVar(&request.AcceptsUnsearched, "accept-unsearched", false,
		"exit with 0 although the report names places that were not searched")
	mustFind := command.Flags().Bool("must-find", false, "remove nothing, and exit with 3, if a key is found in no target")

	return s.forPipelines(command, func(ctx context.Context, args []string) (err error) {
		request.Table = args[1]
		if request.Keys, err = s.readKeys(ctx, *path, args[2:]); err != nil {
			return exit.UsageErrorf("%w", err)
		}
		if *mustFind {
			if err := s.checkKeysAreFound(ctx, args[0], request, time.Now().Add(*within)); err != nil {
				return err
			}
		}

		job, err := s.runForget(ctx, args[0], request, time.Now().Add(*within))
		if err != nil {
			return err
		}
		return s.printErasure(job, request)
	})
}

// readKeys returns the keys in a file, or the one key in some arguments.
func (s *session) readKeys(ctx context.Context, path string, args []string) ([]map[string]string, error) {
	if (path == "") == (len(args) == 0) {
		return nil, errors.New("give either one key, as in id=42, or a file with --keys")
	}
	if path == "" {
		var columns, values []string
		for _, arg := range args {
			column, value, hasValue := strings.Cut(arg, "=")
			if !hasValue {
				return nil, errors.New("give each column of the key with its value, as in id=42")
			}
			columns, values = append(columns, column), append(values, value)
		}
		return keysOf(columns, [][]string{values})
	}

	text, err := s.ReadFile(ctx, path)
	if err != nil {
		return nil, err
	}
	lines, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	switch {
	case err != nil:
		return nil, fmt.Errorf("reading %s: %w", path, err)
	case len(lines) < 2:
		return nil, fmt.Errorf("%s has no keys. It needs a header with the key's columns, and a line for each key", path)
	case len(lines)-1 > api.MaxForgottenKeys:
		return nil, fmt.Errorf("%s has more than %d keys. Split it up", path, api.MaxForgottenKeys)
	}
	return keysOf(lines[0], lines[1:])
}

func keysOf(columns []string, lines [][]string) (keys []map[string]string, _ error) {
	for _, values := range lines {
		key := map[string]string{}
		for i, column := range columns {
			key[strings.TrimSpace(column)] = values[i]
		}
		if len(key) < len(columns) {
			return nil, errors.New("a column is given twice. For several keys, use --keys with a line for each")
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// checkKeysAreFound previews a request, and returns an error if a key is found nowhere or a target can't be searched.
func (s *session) checkKeysAreFound(ctx context.Context, name string, request api.ForgetRequest, deadline time.Time) error {
	request.IsConfirmed = false
	job, err := s.runForget(ctx, name, request, deadline)
	if err != nil || job.State == api.JobDone && job.Erasure.MissingKeyCount == 0 {
		return err
	}

	if err := s.printErasure(job, request); err != nil {
		return err
	}
	return exit.Errorf(exit.NotFound, "%d of the %d keys were found nowhere. Correct them, or leave out --must-find",
		job.Erasure.MissingKeyCount, len(request.Keys))
}

func (s *session) runForget(
	ctx context.Context, name string, request api.ForgetRequest, deadline time.Time,
) (api.PipelineJob, error) {
	if err := s.learnTablesUntil(ctx, name, deadline); err != nil {
		return api.PipelineJob{}, err
	}
	return s.RunJob(ctx, deadline, func() (api.PipelineJob, error) {
		request.Within = timeUntil(deadline)
		return s.Worker.ForgetKeys(ctx, name, request)
	})
}

// printErasure prints the report of a job, and returns its error.
func (s *session) printErasure(job api.PipelineJob, request api.ForgetRequest) error {
	if hasReport := len(job.Erasure.OutOfReach) > 0; hasReport {
		if err := s.Print(job, erasureTable(job.Erasure, request)); err != nil {
			return err
		}
	}
	return pipelineclient.ErrorOfJob(job, "forgetting keys of "+request.Table)
}

// missingKeysOf returns the keys that were found nowhere, as the user has given them.
func missingKeysOf(report api.ErasureReport, keys []map[string]string) (lines []string) {
	for i, key := range keys {
		if !slices.Contains(report.MissingKeys, i+1) {
			continue
		}
		var pairs []string
		for _, column := range slices.Sorted(maps.Keys(key)) {
			pairs = append(pairs, column+"="+key[column])
		}
		lines = append(lines, strings.Join(pairs, " "))
	}

	if more := report.MissingKeyCount - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return lines
}

func erasureTable(report api.ErasureReport, request api.ForgetRequest) *client.Table {
	result, aboutTags := "would be removed", "These tags have the rows, and need --remove-tags"
	aboutVersions := "These versions would be deleted, which ends time travel and incremental reads from them"
	if request.IsConfirmed {
		aboutVersions = "These versions were deleted"
		result, aboutTags = "removed, and checked", "These tags had the rows, and were removed"
	}

	t := client.NewTable("TARGET", "TABLE", "PAST ROWS", "FILES", "RESULT")
	var problems, versions []string
	for _, found := range report.Tables {
		cell := result
		if found.Problem != "" {
			cell, problems = "INCOMPLETE", append(problems, fmt.Sprintf("%s in %s: %s", found.Table, found.Target, found.Problem))
		} else if found.Rows+found.Files == 0 && found.Versions == "" {
			cell = "nothing found"
		}
		if found.Versions != "" {
			line := fmt.Sprintf("%s in %s: %s", found.Table, found.Target, found.Versions)
			if found.Files == 0 {
				line += ", since the statistics of deleted files may have values of the rows"
			}
			versions = append(versions, line)
		}
		t.Add(found.Target, found.Table, fmt.Sprint(found.Rows), fmt.Sprint(found.Files), cell)
	}

	addList := func(title string, lines []string) {
		if len(lines) > 0 {
			t.Footer += "\n" + title + ":\n  " + strings.Join(lines, "\n  ") + "\n"
		}
	}
	addList("Incomplete", problems)
	addList("These keys were found nowhere, so they are mistyped or have left no past rows", missingKeysOf(report, request.Keys))
	addList(aboutVersions, versions)
	addList(aboutTags, report.Tags)
	addList("Not searched, so remove the rows there yourself", report.Unsearched)
	addList("Out of reach", report.OutOfReach)
	addList("Penstock's own stores", report.OwnStores)
	if !request.IsConfirmed {
		t.Footer += "\nNothing was removed. To remove the rows, add --yes.\n"
	}
	return t
}
