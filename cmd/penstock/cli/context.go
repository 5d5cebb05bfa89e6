package cli

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
)

func (s *session) contextCommand() *cobra.Command {
	return parentCommand("context", "Give names to clusters, and choose one",
		s.local(&cobra.Command{Use: "list", Short: "List the contexts", Args: cobra.NoArgs}, s.listContexts),
		s.setContextCommand(),
		s.local(commandForContext("use", "Make a context the current one"), s.useContext),
		s.local(commandForContext("delete", "Delete a context"), s.deleteContext),
	)
}

func commandForContext(verb, short string) *cobra.Command {
	return &cobra.Command{
		Use:               verb + " CONTEXT",
		Short:             short,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: complete(listContextNames),
	}
}

func listContextNames(context.Context) ([]string, error) {
	file, err := readContexts()
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(file.Contexts)), nil
}

func (s *session) listContexts(context.Context, []string) error {
	file, err := readContexts()
	if err != nil {
		return err
	}

	t := newTable("NAME", "CURRENT", "URL", "BROKERS", "USER")
	for _, name := range slices.Sorted(maps.Keys(file.Contexts)) {
		c := file.Contexts[name]
		t.add(name, name == file.Current, c.URL, c.Brokers, c.User)
	}
	return s.print(file, t)
}

// contextFlag is a flag that sets a field of a context.
type contextFlag struct {
	name  string
	field *string
	doc   string
}

func contextFlags(t *target) []contextFlag {
	return append(loginFlags(t),
		contextFlag{"url", &t.URL, "URL of a worker"},
		contextFlag{"bootstrap-servers", &t.Brokers, "some brokers, host:port, comma separated"},
		contextFlag{"security-protocol", &t.SecurityProtocol, securityProtocolDoc},
		contextFlag{"kafka-config", &t.KafkaConfig, "properties `file` with security.protocol and so on, if the brokers need other credentials"},
	)
}

func (s *session) setContextCommand() *cobra.Command {
	command := commandForContext("set", "Create or change a context; the first one becomes the current one")
	command.Example = "  penstock context set prod --url connect.example.com:8083 --bootstrap-servers kafka.example.com:9092"
	for _, flag := range contextFlags(&target{}) {
		command.Flags().String(flag.name, "", flag.doc)
	}

	return s.local(command, func(_ context.Context, args []string) error {
		name := args[0]
		return s.changeContexts(outcome{name, "set"}, func(file *contextFile) (err error) {
			if len(file.Contexts) == 0 {
				file.Current, file.Contexts = name, map[string]target{}
			}
			file.Contexts[name], err = applyContextFlags(command, file.Contexts[name])
			return err
		})
	})
}

// applyContextFlags returns t with the values of the flags that the user has given.
func applyContextFlags(command *cobra.Command, t target) (_ target, err error) {
	for _, flag := range contextFlags(&t) {
		if given := command.Flags().Lookup(flag.name); given.Changed {
			*flag.field = given.Value.String()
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
		return t, usageErrorf("--password-file needs --user")
	}
	t.URL, err = parseWorkerURL(t.URL)
	return t, err
}

func (s *session) useContext(_ context.Context, args []string) error {
	return s.changeContexts(outcome{args[0], "current"}, func(file *contextFile) error {
		file.Current = args[0]
		_, err := file.find(args[0])
		return err
	})
}

func (s *session) deleteContext(_ context.Context, args []string) error {
	return s.changeContexts(outcome{args[0], "deleted"}, func(file *contextFile) error {
		if _, err := file.find(args[0]); err != nil {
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
func (s *session) changeContexts(done outcome, change func(*contextFile) error) error {
	file, err := readContexts()
	if err != nil {
		return err
	}
	if err := change(file); err != nil {
		return err
	}
	if err := file.write(); err != nil {
		return fmt.Errorf("writing the contexts: %w", err)
	}
	return s.printOutcomes(done)
}
