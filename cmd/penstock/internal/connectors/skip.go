package connectors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
)

// failedRecord is a record at which tasks of a sink have failed.
type failedRecord struct {
	ID    string `json:"id"`
	Tasks []int  `json:"tasks"`
	Error string `json:"error"`

	// The beginnings of its key and value. They are missing if the record could not be read.
	Key   *string `json:"key,omitempty"`
	Value *string `json:"value,omitempty"`
}

func (cc *connectorCommands) skipCommand() *cobra.Command {
	command := cc.commandForConnectors("skip CONNECTOR",
		"Have a sink continue without the record at which it has failed", cobra.ExactArgs(1))
	command.Long = `Shows the records at which tasks of a sink have failed, asks, and adds them to
` + policy.SkipRecordsKey + ` in its configuration. That restarts all its tasks.
They leave out these records and no others.`
	isDryRun := command.Flags().Bool("dry-run", false, "only show the records")
	limit := addWaitFlag(command)
	command.MarkFlagsMutuallyExclusive("dry-run", "wait")
	cc.AddYesFlag(command)
	cc.AddBrokerFlags(command)

	return cc.Remote(command, func(ctx context.Context, args []string) error {
		name := args[0]
		records, err := cc.findFailedRecords(ctx, name)
		if err != nil {
			return err
		}
		if err := cc.addContents(ctx, records); err != nil {
			cc.Notef("The content is not shown: %v", err)
		}
		if *isDryRun {
			return cc.Print(records, failedRecordsTable(records))
		}

		cc.Notef("%s", failedRecordsTable(records))
		if err := cc.Confirm(ctx, fmt.Sprintf("skip %d record(s) of %s at %s", len(records), name, cc.Worker.Base)); err != nil {
			return err
		}
		if err := cc.skipRecords(ctx, name, records); err != nil {
			return err
		}

		cc.Notef("%s now has them in %s. The setting must stay until the sink has passed them.", name, policy.SkipRecordsKey)
		if err := cc.PrintOutcomes(client.Outcome{Name: name, Result: fmt.Sprintf("restarts without %d record(s)", len(records))}); err != nil {
			return err
		}
		return cc.await(ctx, args, healthyAgain, *limit)
	})
}

// findFailedRecords returns the records at which tasks of a connector have failed, and an error if there are none.
func (cc *connectorCommands) findFailedRecords(ctx context.Context, name string) ([]failedRecord, error) {
	if err := cc.requirePenstock(ctx, "connector skip"); err != nil {
		return nil, err
	}
	status, err := cc.readStatus(ctx, name)
	if err != nil {
		return nil, err
	}

	var records []failedRecord
	for _, task := range status.Tasks {
		if task.FailedRecord == "" || task.IsOutdated {
			continue
		}

		if i := slices.IndexFunc(records, func(r failedRecord) bool { return r.ID == task.FailedRecord }); i >= 0 {
			records[i].Tasks = append(records[i].Tasks, task.ID)
		} else {
			cause, _, _ := strings.Cut(task.Trace, "\n")
			cause = strings.TrimSuffix(cause, policy.ToleranceHint)
			records = append(records, failedRecord{ID: task.FailedRecord, Tasks: []int{task.ID}, Error: cause})
		}
	}

	switch {
	case status.Type == "source":
		return nil, exit.Errorf(exit.Refused, "%s is a source, and only a sink can skip a single record: "+
			"set errors.tolerance=all and %s until it has passed the record", name, policy.DeadLetterTopicKey)
	case len(records) == 0:
		return nil, exit.Errorf(exit.Refused, "no task of %s has failed at a record: see penstock connector status %[1]s", name)
	}
	return records, nil
}

// addContents reads records from the brokers. The status does not have them, since not all who see it may read the topic.
func (cc *connectorCommands) addContents(ctx context.Context, records []failedRecord) error {
	if err := cc.ConnectToBrokers(ctx); err != nil {
		return err
	}
	defer cc.Brokers.Close()

	var errs []error
	for i := range records {
		record, err := cc.readRecord(ctx, records[i].ID)
		if err != nil {
			errs = append(errs, fmt.Errorf("reading %s at %s: %w", records[i].ID, cc.Target.Brokers, err))
			continue
		}
		records[i].Key, records[i].Value = new(policy.Excerpt(record.Key)), new(policy.Excerpt(record.Value))
	}
	return errors.Join(errs...)
}

func (cc *connectorCommands) readRecord(ctx context.Context, text string) (*kgo.Record, error) {
	id, err := policy.ParseRecordID(text)
	if err != nil {
		return nil, err
	}
	if _, err := cc.Brokers.Topic(ctx, id.Topic); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, cc.Timeout)
	defer cancel()
	connect := func(opts ...kgo.Opt) (*kgo.Client, error) {
		return cc.Brokers.Clients.Raw("cli", append(cc.Brokers.Login.Options(), opts...)...)
	}
	record, err := kafka.ReadRecord(ctx, connect, id.Origin())
	if err == nil && policy.IDOf(record) != id {
		return nil, errors.New("these brokers have another record at that offset")
	}
	return record, err
}

func failedRecordsTable(records []failedRecord) *client.Table {
	t := client.NewTable("RECORD", "FAILED TASKS")
	for _, r := range records {
		t.Add(r.ID, r.Tasks)
		t.Footer += fmt.Sprintf("\nerror:  %s\n", r.Error)
		if r.Value != nil {
			t.Footer += fmt.Sprintf("key:    %s\nvalue:  %s\n", client.OneLine(*r.Key), client.OneLine(*r.Value))
		}
	}
	return t
}

// skipRecords adds records to those that a sink leaves out. The change of its configuration restarts all its tasks.
func (cc *connectorCommands) skipRecords(ctx context.Context, name string, records []failedRecord) error {
	info, err := cc.Worker.Connector(ctx, name)
	if err != nil {
		return err
	}

	listed := kafka.SplitList(info.Config[policy.SkipRecordsKey])
	for _, record := range records {
		if !slices.Contains(listed, record.ID) {
			listed = append(listed, record.ID)
		}
	}
	_, err = cc.Worker.PatchConfig(ctx, name, api.Patch{policy.SkipRecordsKey: new(strings.Join(listed, ","))})
	return err
}
