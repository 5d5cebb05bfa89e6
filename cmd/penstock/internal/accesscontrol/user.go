package accesscontrol

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) userCommand() *cobra.Command {
	return client.ParentCommand("user", "Create and change the users of the broker and the REST API",
		s.createUserCommand(),
		s.Administrative(&cobra.Command{Use: "list", Short: "List the users", Args: cobra.NoArgs}, s.listUsers),
		s.Administrative(commandForUser("show", "Show a user, with the ACLs that apply to it"), s.showUser),
		s.passwordCommand(),
		s.Administrative(commandForUser("disable", "Disable a user, and end its connections"),
			s.changeUser("disabled", api.UserChange{IsDisabled: new(true)})),
		s.Administrative(commandForUser("enable", "Enable a disabled user"), s.changeUser("enabled", api.UserChange{IsDisabled: new(false)})),
		s.deleteUserCommand(),
		s.roleCommand(),
		s.accessKeyCommand(),
	)
}

func commandForUser(verb, short string) *cobra.Command {
	return &cobra.Command{Use: verb + " USER", Short: short, Args: cobra.ExactArgs(1)}
}

func addNewPasswordFlag(command *cobra.Command) *string {
	return command.Flags().String("new-password-file", "", "`file` with the new password (default: ask for it, or read it from stdin)")
}

func (s *session) createUserCommand() *cobra.Command {
	command := commandForUser("create", "Create a user; with the first one, the server requires authentication")
	command.Example = "  penstock user create admin --super"
	var user api.NewUser
	command.Flags().BoolVar(&user.IsSuper, "super", false, "the user may do everything")
	command.Flags().StringSliceVar(&user.Roles, "role", nil, "roles of the user")
	hasNoPassword := command.Flags().Bool("no-password", false, "the user logs in with a certificate or a token")
	passwordFile := addNewPasswordFlag(command)
	command.MarkFlagsMutuallyExclusive("no-password", "new-password-file")

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		user.Name = args[0]
		others, err := s.Worker.Users(ctx) // so that nobody types a password in vain
		if err == nil && !*hasNoPassword {
			user.Password, err = s.readNewPassword(ctx, user.Name, *passwordFile)
		}
		if err != nil {
			return err
		}

		if _, err := s.Worker.CreateUser(ctx, user); err != nil {
			return err
		}
		if len(others) == 0 {
			s.Notef("From now on clients have to log in. For other commands, %s.", client.BrokerLoginAdvice)
		}
		return s.PrintOutcomes(client.Outcome{Name: user.Name, Result: "created"})
	})
}

// readNewPassword returns the password in a file, or else the one that is typed or piped in.
func (s *session) readNewPassword(ctx context.Context, user, file string) (password string, err error) {
	terminal, isFile := s.Stdin.(*os.File)
	switch {
	case file != "":
		password, _, err = client.ReadSecretFile("--new-password-file", file)
	case isFile && term.IsTerminal(int(terminal.Fd())):
		password, err = s.askForPassword(ctx, int(terminal.Fd()), user)
	default:
		lines := textfile.NewScanner(client.Interruptible(ctx, s.Stdin), textfile.Default, textfile.LFEnds)
		lines.Scan()
		password, err = strings.TrimRight(lines.Text(), "\r"), lines.Err()
	}

	if err == nil && password == "" {
		return "", exit.UsageErrorf("the password is empty: type it, write it to stdin, or give a --new-password-file")
	}
	return password, err
}

// askForPassword has a password typed twice, without showing it.
func (s *session) askForPassword(ctx context.Context, terminal int, user string) (string, error) {
	before, err := term.MakeRaw(terminal) // so that Ctrl-C ends the input, and the terminal is always restored
	if err != nil {
		return "", fmt.Errorf("asking for the password: %w", err)
	}
	defer func() { _ = term.Restore(terminal, before) }()

	prompt := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{client.Interruptible(ctx, s.Stdin), s.Stderr}, "")
	var answers []string
	for _, question := range []string{"Password for " + client.OneLine(user) + ": ", "Once more: "} {
		answer, err := prompt.ReadPassword(client.Printable(question))
		if err != nil {
			return "", exit.Errorf(exit.Refused, "nothing was changed")
		}
		answers = append(answers, answer)
	}

	if answers[0] != answers[1] {
		return "", exit.UsageErrorf("the two passwords differ, so nothing was changed")
	}
	return answers[0], nil
}

func userTable(users ...access.UserInfo) *client.Table {
	t := client.NewTable("NAME", "SUPER", "DISABLED", "PASSWORD", "ROLES")
	for _, user := range users {
		t.Add(user.Name, user.IsSuper, user.IsDisabled, len(user.Mechanisms) > 0, strings.Join(user.Roles, ","))
	}
	return t
}

func (s *session) listUsers(ctx context.Context, _ []string) error {
	users, err := s.Worker.Users(ctx)
	if err != nil {
		return err
	}
	return s.Print(users, userTable(users...))
}

// shownUser is a user with its own rules, those of its roles, and those for all users.
type shownUser struct {
	access.UserInfo
	Rules []access.Rule `json:"rules"`
}

func (s *session) showUser(ctx context.Context, args []string) error {
	user, err := s.Worker.User(ctx, args[0])
	if err != nil {
		return err
	}
	rules, err := s.Worker.Rules(ctx)
	if err != nil {
		return err
	}

	subjects := []string{access.UserPrefix + user.Name, access.UserPrefix + access.Any}
	for _, role := range user.Roles {
		subjects = append(subjects, access.RolePrefix+role)
	}
	rules = slices.DeleteFunc(rules, func(rule access.Rule) bool { return !slices.Contains(subjects, rule.Subject) })

	t := userTable(user)
	if user.HasAccessKey {
		t.Footer = "\nThe user has an access key for RocketMQ clients.\n"
	}
	if len(rules) > 0 {
		t.Footer += "\n" + ruleTable(rules).String()
	}
	return s.Print(shownUser{user, rules}, t)
}

// changeUser returns an action that makes a change to the user in its argument.
func (s *session) changeUser(result string, change api.UserChange) client.Action {
	return func(ctx context.Context, args []string) error {
		if _, err := s.Worker.ChangeUser(ctx, args[0], change); err != nil {
			return err
		}
		return s.PrintOutcomes(client.Outcome{Name: args[0], Result: result})
	}
}

func (s *session) passwordCommand() *cobra.Command {
	command := commandForUser("passwd", "Give a user another password, and end the connections that used the old one")
	passwordFile := addNewPasswordFlag(command)

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		if _, err := s.Worker.User(ctx, args[0]); err != nil {
			return err
		}
		password, err := s.readNewPassword(ctx, args[0], *passwordFile)
		if err != nil {
			return err
		}
		return s.changeUser("password changed", api.UserChange{Password: &password})(ctx, args)
	})
}

func (s *session) deleteUserCommand() *cobra.Command {
	command := commandForUser("delete", "Delete a user; its ACLs stay, since they also apply to certificates and tokens")
	s.AddYesFlag(command)

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		if err := s.Confirm(ctx, "delete user "+args[0]); err != nil {
			return err
		}
		if err := s.Worker.DeleteUser(ctx, args[0]); err != nil {
			return err
		}
		s.Notef("the user's ACLs stay. So a certificate or a token with its name can still log in. " +
			"To end that, remove the ACLs")
		return s.PrintOutcomes(client.Outcome{Name: args[0], Result: "deleted"})
	})
}

func (s *session) roleCommand() *cobra.Command {
	command := commandForUser("role", "Give a user roles or take them away, also that of a super user")
	command.Example = "  penstock user role ann --add operators --remove guests\n  penstock user role ann --super=false"
	var change api.UserChange
	command.Flags().StringSliceVar(&change.AddRoles, "add", nil, "roles to give")
	command.Flags().StringSliceVar(&change.RemoveRoles, "remove", nil, "roles to take away")
	isSuper := command.Flags().Bool("super", false, "whether the user may do everything")
	command.MarkFlagsOneRequired("add", "remove", "super")

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		if command.Flags().Changed("super") {
			change.IsSuper = isSuper
		}
		user, err := s.Worker.ChangeUser(ctx, args[0], change)
		if err != nil {
			return err
		}
		return s.Print(user, userTable(user))
	})
}
