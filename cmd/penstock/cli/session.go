package cli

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

	"github.com/penstockio/penstock/cmd/penstock/internal/logins"
	"github.com/penstockio/penstock/rest/api"
)

// defaultTimeout is a little longer than the time after which a worker gives up a call.
const defaultTimeout = 100 * time.Second

// Commands returns the commands of this package, to be added to the root command.
func Commands() []*cobra.Command {
	s := &session{format: tableFormat, passwordKeys: map[string][]string{}}
	return []*cobra.Command{
		s.connectorCommand(),
		s.pluginCommand(),
		s.topicCommand(),
		s.groupCommand(),
		s.messageCommand(),
		s.mqttCommand(),
		s.busCommand(),
		s.doctorCommand(),
		s.dlqCommand(),
		s.lakeCommand(),
		s.userCommand(),
		s.aclCommand(),
		s.requestCommand(),
		s.accessCommand(),
		s.auditCommand(),
		s.backupCommand(),
		s.contextCommand(),
	}
}

// session is what a command works with.
type session struct {
	// Flags:
	contextName string
	given       target // the addresses
	login       target
	timeout     time.Duration
	format      format
	isConfirmed bool

	// Set when the command starts:
	stdin          io.Reader
	stdout, stderr io.Writer
	target         target
	worker         *api.Client
	transport      *workerTransport // of worker
	brokers        brokers          // only in commands made by withBrokers

	server    LocalServer     // only in the commands for pipelines
	ownServer *PreparedServer // nil unless it runs in this process
	noted     map[string]bool // the warnings about a pipeline that were printed
	causes    printedCauses

	logins          logins.Finder
	passwordOrigins map[string]string // by the variable of a login

	passwordKeys map[string][]string // by connector class, as far as the worker was asked
}

// action does the work of a command. ctx ends when the user interrupts it.
type action func(ctx context.Context, args []string) error

// parentCommand returns a command that only holds others. It also answers to the plural of its name.
func parentCommand(name, short string, children ...*cobra.Command) *cobra.Command {
	command := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  cobra.NoArgs, // without this and RunE, a mistyped command would print the help and succeed
		RunE:  func(command *cobra.Command, _ []string) error { return command.Help() },
	}
	if !strings.HasSuffix(name, "s") {
		command.Aliases = []string{name + "s"}
	}
	command.AddCommand(children...)
	return command
}

// local makes run the action of a command that needs no server.
func (s *session) local(command *cobra.Command, run action) *cobra.Command {
	command.Flags().VarP(&s.format, "output", "o", "table, json, yaml or name")
	_ = command.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))

	command.RunE = func(command *cobra.Command, args []string) error {
		if slices.Contains(args, "") { // as from a script with an unset variable
			return usageErrorf("an argument is empty")
		}
		ctx, stop := signal.NotifyContext(command.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()

		s.stdin, s.stdout, s.stderr = command.InOrStdin(), command.OutOrStdout(), command.ErrOrStderr()
		if err := run(ctx, args); err != nil {
			return &exitError{code: exitCodeOf(err), cause: err}
		}
		return nil
	}
	return command
}

// remote makes run the action of a command that talks to a server, and adds the flags that say to which one.
func (s *session) remote(command *cobra.Command, run action) *cobra.Command {
	s.addServerFlags(command)
	return s.local(command, func(ctx context.Context, args []string) error {
		return s.runRemote(command, func() error { return run(ctx, args) })
	})
}

func (s *session) addServerFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&s.contextName, "context", "", "context to use (default: $"+contextVariable+", or the current one)")
	flags.StringVar(&s.given.URL, "url", "", "URL of a worker (default: $"+urlVariable+", the context's, or "+defaultURL+")")
	flags.DurationVar(&s.timeout, "timeout", defaultTimeout, "how long to wait for each response of a server")
	_ = command.RegisterFlagCompletionFunc("context", complete(listContextNames))
	s.addLoginFlags(command)
}

// runRemote chooses the servers, and calls run.
func (s *session) runRemote(command *cobra.Command, run func() error) error {
	if err := s.chooseServers(); err != nil {
		return err
	}
	defer s.worker.HTTP.CloseIdleConnections()
	return s.withLoginAdvice(command, run())
}

// chooseServers sets s.target and s.worker. It does not connect.
func (s *session) chooseServers() (err error) {
	if s.timeout <= 0 {
		return usageErrorf("--timeout must be positive, such as 30s, not %v", s.timeout)
	}
	if s.target, err = chooseTarget(s.contextName, s.given); err != nil {
		return err
	}
	s.target = s.target.withLogin(loginFromEnvironment()).withLogin(s.login)

	if s.transport, err = newWorkerTransport(s.target); err != nil {
		return err
	}
	s.worker = &api.Client{Base: s.target.URL, HTTP: &http.Client{
		Transport:     s.transport,
		Timeout:       s.timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // I4
	}}
	return nil
}

// requirePenstock returns an error if the worker is one of Kafka Connect. feature is what the user has asked for.
func (s *session) requirePenstock(ctx context.Context, feature string) error {
	server, err := s.worker.Server(ctx)
	if err == nil && server.Penstock == "" {
		return exitErrorf(exitRefused, "%s needs Penstock, but %s is Kafka Connect %s", feature, s.worker.Base, server.Version)
	}
	return err
}

// addYesFlag adds the flag that answers the question of confirm.
func (s *session) addYesFlag(command *cobra.Command) {
	command.Flags().BoolVarP(&s.isConfirmed, "yes", "y", false, "do not ask for confirmation")
}

// confirm returns nil if the user agrees to a deed, such as "delete topic orders". A script agrees with --yes.
func (s *session) confirm(ctx context.Context, deed string) error {
	if s.isConfirmed {
		return nil
	}
	if file, ok := s.stdin.(*os.File); !ok || !isatty.IsTerminal(file.Fd()) {
		return usageErrorf("nothing was changed: add --yes to %s", deed)
	}

	fmt.Fprintf(s.stderr, "Do you want to %s? [y/N] ", printable(deed))
	answer, _ := bufio.NewReader(interruptible(ctx, s.stdin)).ReadString('\n') // no answer means no
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return exitErrorf(exitRefused, "nothing was changed")
	}
	return nil
}

// interruptible returns a reader whose Read fails when ctx ends. A read of stdin itself cannot be interrupted.
func interruptible(ctx context.Context, stdin io.Reader) io.Reader {
	reader, writer := io.Pipe()
	context.AfterFunc(ctx, func() { writer.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(writer, stdin)
		writer.CloseWithError(err)
	}()
	return reader
}
