package cli

import (
	"context"

	"github.com/spf13/cobra"
)

func (s *session) accessKeyCommand() *cobra.Command {
	create := commandForUser("create", "Give a user an access key and print its secret; an earlier one stops working")
	remove := commandForUser("delete", "Delete the access key of a user, and end the sessions that use it")
	s.addYesFlag(create)
	s.addYesFlag(remove)

	return parentCommand("access-key", "Create and delete the access keys with which RocketMQ clients log in",
		s.administrative(create, s.createAccessKey),
		s.administrative(remove, s.deleteAccessKey),
	)
}

func (s *session) createAccessKey(ctx context.Context, args []string) error {
	user, err := s.worker.User(ctx, args[0])
	if err == nil && user.HasAccessKey {
		err = s.confirm(ctx, "replace the access key of user "+args[0])
	}
	if err != nil {
		return err
	}

	key, err := s.worker.CreateAccessKey(ctx, args[0])
	if err != nil {
		return err
	}
	s.notef("The secret is shown only this once.")

	t := newTable("ACCESS KEY", "SECRET")
	t.add(key.AccessKey, key.Secret)
	return s.print(key, t)
}

func (s *session) deleteAccessKey(ctx context.Context, args []string) error {
	if err := s.confirm(ctx, "delete the access key of user "+args[0]); err != nil {
		return err
	}
	if err := s.worker.DeleteAccessKey(ctx, args[0]); err != nil {
		return err
	}
	return s.printOutcomes(outcome{args[0], "access key deleted"})
}
