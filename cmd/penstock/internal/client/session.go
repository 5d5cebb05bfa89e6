package client

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

// defaultTimeout is a little longer than the time after which a worker gives up a call.
const defaultTimeout = 100 * time.Second

// Session is what a command works with.
type Session struct {
	// Flags:
	ContextName string
	Given       Target // the addresses
	login       Target
	Timeout     time.Duration
	Format      Format
	IsConfirmed bool

	// Set when the command starts:
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Target         Target
	Worker         *api.Client
	Transport      *WorkerTransport // of Worker
	Brokers        Brokers          // only in commands made by WithBrokers
}

// NewSession returns a session for the commands of one package, of which at most one runs.
func NewSession() *Session { return &Session{Format: TableFormat, Timeout: defaultTimeout} }

// Action does the work of a command. ctx ends when the user interrupts it.
type Action func(ctx context.Context, args []string) error

// ParentCommand returns a command that only holds others.
func ParentCommand(name, short string, children ...*cobra.Command) *cobra.Command {
	command := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  cobra.NoArgs, // without this and RunE, a mistyped command would print the help and succeed
		RunE:  func(command *cobra.Command, _ []string) error { return command.Help() },
	}
	command.AddCommand(children...)
	return command
}

// Local makes run the action of a command that needs no server.
func (s *Session) Local(command *cobra.Command, run Action) *cobra.Command {
	command.Flags().VarP(&s.Format, "output", "o", "table, json, yaml or name")
	_ = command.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))

	command.RunE = func(command *cobra.Command, args []string) error {
		if slices.Contains(args, "") { // as from a script with an unset variable
			return exit.UsageErrorf("an argument is empty")
		}
		ctx, stop := signal.NotifyContext(command.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()

		s.Stdin, s.Stdout, s.Stderr = command.InOrStdin(), command.OutOrStdout(), command.ErrOrStderr()
		if err := run(ctx, args); err != nil {
			return &exit.Error{Code: exit.CodeOf(err), Cause: err}
		}
		return nil
	}
	return command
}

// Remote makes run the action of a command that talks to a server, and adds the flags that say to which one.
func (s *Session) Remote(command *cobra.Command, run Action) *cobra.Command {
	s.AddServerFlags(command)
	return s.Local(command, func(ctx context.Context, args []string) error {
		return s.RunRemote(command, func() error { return run(ctx, args) })
	})
}

// AddServerFlags adds the flags that choose a worker and the login.
func (s *Session) AddServerFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&s.ContextName, "context", "", "context to use (default: $"+ContextVariable+", or the current one)")
	flags.StringVar(&s.Given.URL, "url", "", "URL of a worker (default: $"+URLVariable+", the context's, or "+defaultURL+")")
	flags.DurationVar(&s.Timeout, "timeout", defaultTimeout, "how long to wait for each response of a server")
	_ = command.RegisterFlagCompletionFunc("context", Complete(ListContextNames))
	s.addLoginFlags(command)
}

// RunRemote chooses the servers, and calls run.
func (s *Session) RunRemote(command *cobra.Command, run func() error) error {
	if err := s.ChooseServers(); err != nil {
		return err
	}
	defer s.Worker.HTTP.CloseIdleConnections()
	return s.withLoginAdvice(command, run())
}

// ChooseServers sets s.Target and s.Worker. It does not connect.
func (s *Session) ChooseServers() (err error) {
	if s.Timeout <= 0 {
		return exit.UsageErrorf("--timeout must be positive, such as 30s, not %v", s.Timeout)
	}
	if s.Target, err = ChooseTarget(s.ContextName, s.Given); err != nil {
		return err
	}
	s.Target = s.Target.withLogin(loginFromEnvironment()).withLogin(s.login)

	if s.Transport, err = newWorkerTransport(s.Target); err != nil {
		return err
	}
	s.Worker = &api.Client{Base: s.Target.URL, HTTP: &http.Client{
		Transport:     s.Transport,
		Timeout:       s.Timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // I3
	}}
	return nil
}

// AddYesFlag adds the flag that answers the question of Confirm.
func (s *Session) AddYesFlag(command *cobra.Command) {
	command.Flags().BoolVarP(&s.IsConfirmed, "yes", "y", false, "do not ask for confirmation")
}

// Confirm returns nil if the user agrees to a deed, such as "delete topic orders". A script agrees with --yes.
func (s *Session) Confirm(ctx context.Context, deed string) error {
	if s.IsConfirmed {
		return nil
	}
	if file, ok := s.Stdin.(*os.File); !ok || !isatty.IsTerminal(file.Fd()) {
		return exit.UsageErrorf("nothing was changed: add --yes to %s", deed)
	}

	fmt.Fprintf(s.Stderr, "Do you want to %s? [y/N] ", Printable(deed))
	answer, _ := bufio.NewReader(Interruptible(ctx, s.Stdin)).ReadString('\n') // no answer means no
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return exit.Errorf(exit.Refused, "nothing was changed")
	}
	return nil
}

// Interruptible returns a reader whose Read fails when ctx ends. A read of stdin itself cannot be interrupted.
func Interruptible(ctx context.Context, stdin io.Reader) io.Reader {
	reader, writer := io.Pipe()
	context.AfterFunc(ctx, func() { writer.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(writer, stdin)
		writer.CloseWithError(err)
	}()
	return reader
}
