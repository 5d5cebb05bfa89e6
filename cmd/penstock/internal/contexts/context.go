package contexts

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
)

func (s *session) contextCommand() *cobra.Command {
	return client.ParentCommand("context", "Give names to clusters, and choose one",
		s.Local(&cobra.Command{Use: "list", Short: "List the contexts", Args: cobra.NoArgs}, s.listContexts),
		s.setContextCommand(),
		s.Local(commandForContext("use", "Make a context the current one"), s.useContext),
		s.Local(commandForContext("delete", "Delete a context"), s.deleteContext),
	)
}

func commandForContext(verb, short string) *cobra.Command {
	return &cobra.Command{
		Use:               verb + " CONTEXT",
		Short:             short,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: client.Complete(client.ListContextNames),
	}
}

func (s *session) listContexts(context.Context, []string) error {
	file, err := client.ReadContexts()
	if err != nil {
		return err
	}

	t := client.NewTable("NAME", "CURRENT", "URL", "BROKERS", "USER")
	for _, name := range slices.Sorted(maps.Keys(file.Contexts)) {
		c := file.Contexts[name]
		t.Add(name, name == file.Current, c.URL, c.Brokers, c.User)
	}
	return s.Print(file, t)
}

func contextFlags(t *client.Target) []client.ContextFlag {
	return append(client.LoginFlags(t),
		client.ContextFlag{Name: "url", Field: &t.URL, Doc: "URL of a worker"},
		client.ContextFlag{Name: "bootstrap-servers", Field: &t.Brokers, Doc: "some brokers, host:port, comma separated"},
		client.ContextFlag{Name: "security-protocol", Field: &t.SecurityProtocol, Doc: client.SecurityProtocolDoc},
		client.ContextFlag{
			Name:  "kafka-config",
			Field: &t.KafkaConfig,
			Doc:   "properties `file` with security.protocol and so on, if the brokers need other credentials",
		},
	)
}

func (s *session) setContextCommand() *cobra.Command {
	command := commandForContext("set", "Create or change a context; the first one becomes the current one")
	command.Example = "  penstock context set prod --url connect.example.com:8083 --bootstrap-servers kafka.example.com:9092"
	for _, flag := range contextFlags(&client.Target{}) {
		command.Flags().String(flag.Name, "", flag.Doc)
	}

	return s.Local(command, func(_ context.Context, args []string) error {
		name := args[0]
		return s.changeContexts(client.Outcome{Name: name, Result: "set"}, func(file *client.ContextFile) (err error) {
			if len(file.Contexts) == 0 {
				file.Current, file.Contexts = name, map[string]client.Target{}
			}
			file.Contexts[name], err = applyContextFlags(command, file.Contexts[name])
			return err
		})
	})
}

// applyContextFlags returns t with the values of the flags that the user has given.
func applyContextFlags(command *cobra.Command, t client.Target) (_ client.Target, err error) {
	for _, flag := range contextFlags(&t) {
		if given := command.Flags().Lookup(flag.Name); given.Changed {
			*flag.Field = given.Value.String()
		}
	}
	for _, path := range []*string{&t.PasswordFile, &t.TokenFile, &t.CAFile, &t.CertFile, &t.KeyFile, &t.KafkaConfig} {
		if *path != "" {
			if *path, err = filepath.Abs(*path); err != nil {
				return t, err
			}
		}
	}

	if t.PasswordFile != "" && t.User == "" {
		return t, exit.UsageErrorf("--password-file needs --user")
	}
	t.URL, err = client.ParseWorkerURL(t.URL)
	return t, err
}

func (s *session) useContext(_ context.Context, args []string) error {
	return s.changeContexts(client.Outcome{Name: args[0], Result: "current"}, func(file *client.ContextFile) error {
		file.Current = args[0]
		_, err := file.Find(args[0])
		return err
	})
}

func (s *session) deleteContext(_ context.Context, args []string) error {
	return s.changeContexts(client.Outcome{Name: args[0], Result: "deleted"}, func(file *client.ContextFile) error {
		if _, err := file.Find(args[0]); err != nil {
			return err
		}

		delete(file.Contexts, args[0])
		if file.Current == args[0] {
			file.Current = ""
		}
		return nil
	})
}

// changeContexts changes the file and prints the outcome, unless change returns an error.
func (s *session) changeContexts(done client.Outcome, change func(*client.ContextFile) error) error {
	file, err := client.ReadContexts()
	if err != nil {
		return err
	}
	if err := change(file); err != nil {
		return err
	}
	if err := file.Write(); err != nil {
		return fmt.Errorf("writing the contexts: %w", err)
	}
	return s.PrintOutcomes(done)
}
