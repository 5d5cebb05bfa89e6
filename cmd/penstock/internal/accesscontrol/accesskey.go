package accesscontrol

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
)

func (s *session) accessKeyCommand() *cobra.Command {
	create := commandForUser("create", "Give a user an access key and print its secret; an earlier one stops working")
	remove := commandForUser("delete", "Delete the access key of a user, and end the sessions that use it")
	s.AddYesFlag(create)
	s.AddYesFlag(remove)

	return client.ParentCommand("access-key", "Create and delete the access keys with which RocketMQ clients log in",
		s.Administrative(create, s.createAccessKey),
		s.Administrative(remove, s.deleteAccessKey),
	)
}

func (s *session) createAccessKey(ctx context.Context, args []string) error {
	user, err := s.Worker.User(ctx, args[0])
	if err == nil && user.HasAccessKey {
		err = s.Confirm(ctx, "replace the access key of user "+args[0])
	}
	if err != nil {
		return err
	}

	key, err := s.Worker.CreateAccessKey(ctx, args[0])
	if err != nil {
		return err
	}
	s.Notef("The secret is shown only this once.")

	t := client.NewTable("ACCESS KEY", "SECRET")
	t.Add(key.AccessKey, key.Secret)
	return s.Print(key, t)
}

func (s *session) deleteAccessKey(ctx context.Context, args []string) error {
	if err := s.Confirm(ctx, "delete the access key of user "+args[0]); err != nil {
		return err
	}
	if err := s.Worker.DeleteAccessKey(ctx, args[0]); err != nil {
		return err
	}
	return s.PrintOutcomes(client.Outcome{Name: args[0], Result: "access key deleted"})
}
