package topics

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttsessions"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) mqttCommand() *cobra.Command {
	return client.ParentCommand("mqtt", "Show and end the sessions of MQTT clients on the bundled broker",
		s.listMQTTCommand(),
		s.showMQTTCommand(),
		s.endMQTTCommand("disconnect", "disconnected", (*api.Client).DisconnectMQTTSession,
			"End the connection of a client, which may connect again"),
		s.endMQTTCommand("delete", "deleted", (*api.Client).DeleteMQTTSession,
			"End a session with its connection, its subscriptions and the messages that wait for it"),
	)
}

func (s *session) listMQTTCommand() *cobra.Command {
	command := &cobra.Command{Use: "list [PREFIX]", Short: "List sessions by their client ids", Args: cobra.MaximumNArgs(1)}
	limit := command.Flags().Int("limit", 50, "how many to list")
	cursor := command.Flags().String("cursor", "", "where the page before has ended")

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		page, err := s.Worker.MQTTSessions(ctx, cmp.Or(args...), *cursor, *limit)
		if err != nil {
			return err
		}

		err = s.Print(page, mqttTable(page.Items...))
		if page.Next != "" {
			s.Notef("There are more: go on with --cursor %s.", page.Next)
		}
		return err
	})
}

func mqttTable(sessions ...api.MQTTSession) *client.Table {
	t := client.NewTable("CLIENT", "USER", "STATE", "PERSISTENT", "VERSION", "ADDRESS", "SINCE", "EXPIRES")
	for _, m := range sessions {
		state := "offline"
		if m.IsConnected {
			state = "connected"
		}
		t.Add(m.ClientID, m.User, state, m.IsPersistent, m.Version, m.Address, client.TimeUnlessZero(m.ConnectedAt), client.TimeUnlessZero(m.Expires))
	}
	return t
}

// addOwnerFlag adds the flag for the user of a session. --user is the one who runs the command.
func addOwnerFlag(command *cobra.Command) *string {
	return command.Flags().String("owner", "", "the `user` of the session, if several have its client id")
}

func (s *session) showMQTTCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "show CLIENT-ID",
		Short: "Show a session with its subscriptions, and how many messages wait for it",
		Args:  cobra.ExactArgs(1),
	}
	owner := addOwnerFlag(command)

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		m, err := s.Worker.MQTTSession(ctx, api.MQTTSessionKey{ClientID: args[0], User: *owner})
		if err != nil {
			return err
		}

		subscriptions := client.NewTable("FILTER", "QOS", "LAG OF GROUP")
		for _, sub := range m.Subscriptions {
			lag := ""
			if strings.HasPrefix(sub.Filter, "$share/") {
				lag = mqttLag(sub.Waiting)
			}
			subscriptions.Add(sub.Filter, sub.QoS, lag)
		}
		t := mqttTable(m)
		t.Footer = fmt.Sprintf("\nlag:       %s\nin flight: %d\n\n%s", mqttLag(m.Waiting), m.Inflight, subscriptions)
		return s.Print(m, t)
	})
}

func mqttLag(count int) string {
	if count >= mqttsessions.MaxCounted {
		return fmt.Sprint(count, " or more")
	}
	return fmt.Sprint(count)
}

// endMQTTCommand returns a command that ends a connection or a session. done is what it prints then.
func (s *session) endMQTTCommand(
	verb, done string, end func(*api.Client, context.Context, api.MQTTSessionKey) error, short string,
) *cobra.Command {
	command := &cobra.Command{Use: verb + " CLIENT-ID", Short: short, Args: cobra.ExactArgs(1)}
	owner := addOwnerFlag(command)
	s.AddYesFlag(command)

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		if err := s.Confirm(ctx, fmt.Sprintf("%s the MQTT session %q", verb, args[0])); err != nil {
			return err
		}
		if err := end(s.Worker, ctx, api.MQTTSessionKey{ClientID: args[0], User: *owner}); err != nil {
			return err
		}
		return s.PrintOutcomes(client.Outcome{Name: args[0], Result: done})
	})
}
