package accesscontrol

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) requestCommand() *cobra.Command {
	partitions := &cobra.Command{Use: "partitions TOPIC TOTAL", Short: "Ask for more partitions", Args: cobra.ExactArgs(2)}
	permissions := &cobra.Command{
		Use:     "access topic:NAME|group:NAME OPERATION...",
		Short:   "Ask for access to a topic or a group",
		Example: "  penstock request access topic:orders read write --reason 'the new shop'",
		Args:    cobra.MinimumNArgs(2),
	}
	offsets := &cobra.Command{
		Use:     "offsets GROUP TOPIC:PARTITION=OFFSET...",
		Short:   "Ask for a reset of a group's offsets",
		Example: "  penstock request offsets billing orders:0=1200 orders:1=980 --reason 'replay Monday'",
		Args:    cobra.MinimumNArgs(2),
	}
	show := &cobra.Command{Use: "show ID", Short: "Show a request", Args: cobra.ExactArgs(1)}

	return client.ParentCommand("request", "Ask for a change that you may not make yourself, and decide the requests of others",
		s.requestTopicCommand(),
		s.submitting(api.RequestPartitions, parsePartitionsRequest, partitions),
		s.submitting(api.RequestAccess, parseAccessRequest, permissions),
		s.submitting(api.RequestOffsets, parseOffsetsRequest, offsets),
		s.listRequestsCommand(),
		s.Remote(show, func(ctx context.Context, args []string) error { return s.printRequest(s.Worker.Request(ctx, args[0])) }),
		s.decideCommand("approve", "Approve a request, and carry it out with your permissions"),
		s.decideCommand("reject", "Reject a request"),
		s.decideCommand("withdraw", "Withdraw a request of your own"),
	)
}

// submitting completes a command that submits a request. parse builds the request from the command's arguments.
func (s *session) submitting(
	kind api.RequestKind, parse func(args []string) (api.NewRequest, error), command *cobra.Command,
) *cobra.Command {
	reason := command.Flags().String("reason", "", "why you need it")
	_ = command.MarkFlagRequired("reason")

	var asked api.NewRequest
	command.Args = cobra.MatchAll(command.Args, func(_ *cobra.Command, args []string) (err error) {
		asked, err = parse(args)
		return err
	})

	return s.Remote(command, func(ctx context.Context, _ []string) error {
		asked.Kind, asked.Reason = kind, *reason
		return s.printRequest(s.Worker.SubmitRequest(ctx, asked))
	})
}

func (s *session) requestTopicCommand() *cobra.Command {
	command := &cobra.Command{Use: "topic NAME", Short: "Ask for a new topic", Args: cobra.ExactArgs(1)}
	partitions := command.Flags().Int32("partitions", 1, "how many partitions it has")
	return s.submitting(api.RequestTopic, func(args []string) (api.NewRequest, error) {
		return api.NewRequest{Topic: args[0], Partitions: *partitions}, nil
	}, command)
}

func parsePartitionsRequest(args []string) (api.NewRequest, error) {
	total, err := strconv.ParseInt(args[1], 10, 32)
	if err != nil {
		return api.NewRequest{}, fmt.Errorf("%q is not a number of partitions", args[1])
	}
	return api.NewRequest{Topic: args[0], Partitions: int32(total)}, nil
}

func parseAccessRequest(args []string) (r api.NewRequest, err error) {
	switch resourceType, name, _ := strings.Cut(args[0], ":"); resourceType {
	case "topic":
		r.Topic = name
	case "group":
		r.Group = name
	default:
		return r, fmt.Errorf("%q is neither topic:NAME nor group:NAME", args[0])
	}

	names := strings.Split(strings.Join(args[1:], ","), ",") // commas work too, as in penstock acl add --op
	r.Operations = make([]access.Operation, len(names))
	for i, name := range names {
		err = cmp.Or(err, r.Operations[i].UnmarshalText([]byte(name)))
	}
	return r, err
}

func parseOffsetsRequest(args []string) (api.NewRequest, error) {
	r := api.NewRequest{Group: args[0]}
	for _, arg := range args[1:] {
		name, place, _ := strings.Cut(arg, ":")
		partitionText, offsetText, _ := strings.Cut(place, "=")
		partition, partitionErr := strconv.ParseInt(partitionText, 10, 32)
		offset, offsetErr := strconv.ParseInt(offsetText, 10, 64)
		if partitionErr != nil || offsetErr != nil {
			return r, fmt.Errorf("%q is not TOPIC:PARTITION=OFFSET, such as orders:0=1200", arg)
		}

		r.Offsets = append(r.Offsets, api.GroupOffset{Topic: name, Partition: int32(partition), Offset: offset})
	}
	return r, nil
}

func (s *session) listRequestsCommand() *cobra.Command {
	command := &cobra.Command{Use: "list", Short: "List the requests that you have made or may decide", Args: cobra.NoArgs}
	skipped := command.Flags().Int("skip", 0, "how many requests to skip")

	return s.Remote(command, func(ctx context.Context, _ []string) error {
		page, err := s.Worker.Requests(ctx, *skipped)
		if err != nil {
			return err
		}

		err = s.Print(page, requestTable(page.Items...))
		if next := *skipped + len(page.Items); next < page.Total {
			s.Notef("There are more: go on with --skip %d.", next)
		}
		return err
	})
}

func (s *session) decideCommand(verb, short string) *cobra.Command {
	command := &cobra.Command{Use: verb + " ID", Short: short, Args: cobra.ExactArgs(1)}
	comment := command.Flags().String("comment", "", "a note that is kept with the request")
	s.AddYesFlag(command)

	return s.Remote(command, func(ctx context.Context, args []string) error {
		r, err := s.Worker.Request(ctx, args[0])
		if err != nil {
			return err
		}

		if err := s.Confirm(ctx, fmt.Sprintf("%s the request of %s to %s", verb, r.User, r.Summary())); err != nil {
			return err
		}
		return s.printRequest(s.Worker.DecideRequest(ctx, r.ID, verb, *comment))
	})
}

func requestTable(all ...api.Request) *client.Table {
	t := client.NewTable("ID", "STATE", "USER", "CREATED", "CHANGE", "REASON")
	for _, r := range all {
		t.Add(r.ID, string(r.State), r.User, client.TimeUnlessZero(r.Created), r.Summary(), r.Reason)
	}
	return t
}

func (s *session) printRequest(r api.Request, err error) error {
	if err != nil {
		return err
	}

	t := requestTable(r)
	if r.DecidedBy != "" {
		decision := client.NewTable("DECIDED BY", "AT", "COMMENT", "ERROR")
		decision.Add(r.DecidedBy, client.TimeUnlessZero(r.Decided), r.Comment, r.Error)
		t.Footer = "\n" + decision.String()
	}

	return s.Print(r, t)
}
