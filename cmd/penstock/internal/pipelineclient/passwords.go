package pipelineclient

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"

	"golang.org/x/term"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/logins"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// databaseLogin is the login of a pipeline's source or target whose password the command line provides.
type databaseLogin struct {
	*logins.Login
	subject      string // the name of the target, or pipelinefile.SourceName
	usesVariable bool   // PGPASSWORD or MYSQL_PWD may serve it
}

// LoginsOf returns the logins for which a pipeline has no password of its own.
func LoginsOf(p api.Pipeline) (open []databaseLogin) {
	var all []databaseLogin
	add := func(subject, url, auth string, config map[string]string) {
		if l := (databaseLogin{Login: logins.Parse(url), subject: subject}); l.Login != nil {
			all = append(all, l)
			hasOther := cmp.Or(auth, "password") != "password" || config["database.password"]+config["connection.password"] != ""
			if !hasOther && (l.LacksPassword() || l.HasReference()) {
				open = append(open, l)
			}
		}
	}
	for _, server := range pipelinefile.Servers(p) {
		source := pipelinefile.ForServer(p, server).Source
		add(pipelinefile.SourcePart(server), source.URL, source.Auth, source.Config)
	}
	for _, name := range pipelinefile.TargetNames(p) {
		add(name, p.Targets[name].URL, p.Targets[name].Auth, p.Targets[name].Config)
	}

	for i, l := range open {
		isRival := func(other databaseLogin) bool {
			return other.IsPostgreSQL() == l.IsPostgreSQL() && other.Account() != l.Account()
		}
		_, isServer := pipelinefile.ServerOf(p, l.subject)
		open[i].usesVariable = isServer || !slices.ContainsFunc(all, isRival)
	}
	return open
}

// referredIn returns a copy of a pipeline in which the login's URL refers to its password.
func (l databaseLogin) referredIn(p api.Pipeline) api.Pipeline {
	switch target, isTarget := p.Targets[l.subject]; {
	case l.HasReference():
	case !isTarget:
		p = pipelinefile.EditSources(p, func(part string, s *api.PipelineSource) {
			if part == l.subject {
				s.URL = l.WithReference()
			}
		})
	default:
		p.Targets, target.URL = maps.Clone(p.Targets), l.WithReference()
		p.Targets[l.subject] = target
	}
	return p
}

// lend lets the server in this process use a password. It reports whether there is one.
func (s *Session) lend(l databaseLogin, password, origin string) bool {
	if password == "" {
		return false
	}
	s.passwordOrigins[l.Variable()] = origin
	return os.Setenv(l.Variable(), password) == nil
}

// findPassword lends the password that the database's client would use. It reports whether there is one.
func (s *Session) findPassword(l databaseLogin) bool {
	if os.Getenv(l.Variable()) != "" {
		return true
	}
	password, origin := s.logins.Password(l.Login, l.usesVariable)
	s.NoteOnce(s.logins.Warnings)
	return s.lend(l, password, origin)
}

// canAsk reports whether a user could type a password for the server in this process.
func (s *Session) canAsk() bool {
	file, isFile := s.Stdin.(*os.File)
	return isFile && s.OwnServer != nil && term.IsTerminal(int(file.Fd()))
}

// askForLogin lends a password that the user types. canAsk must be true.
func (s *Session) askForLogin(ctx context.Context, l databaseLogin) error {
	terminal := int(s.Stdin.(*os.File).Fd())
	before, err := term.MakeRaw(terminal) // so that Ctrl-C ends the input, and the terminal is always restored
	if err != nil {
		return fmt.Errorf("asking for the password: %w", err)
	}
	defer func() { _ = term.Restore(terminal, before) }()

	// Unlike with interruptible, no read outlasts the answer, which would take that of a later question.
	typed := make(chan string, 1)
	go func() {
		password, _ := term.NewTerminal(struct {
			io.Reader
			io.Writer
		}{s.Stdin, s.Stderr}, "").ReadPassword("Password for " + client.OneLine(l.Account()) + ": ")
		typed <- password
	}()

	select {
	case <-ctx.Done():
		return ctx.Err()
	case password := <-typed:
		if !s.lend(l, password, "the prompt") {
			return fmt.Errorf("no password was given for %s", l.Account())
		}
		return nil
	}
}

// WithPasswords returns a pipeline that refers to the passwords which the databases' clients would use. A server in another process
// gets none, but may have its own for a pipeline that it runs.
func (s *Session) WithPasswords(ctx context.Context, p api.Pipeline) api.Pipeline {
	var known []databaseLogin
	if s.OwnServer == nil && len(LoginsOf(p)) > 0 {
		stored, _ := s.Worker.Pipeline(ctx, p.Name) // it may be new
		known = LoginsOf(stored)
	}

	for _, l := range LoginsOf(p) {
		isSame := func(other databaseLogin) bool { return other.HasReference() && other.Variable() == l.Variable() }
		if slices.ContainsFunc(known, isSame) || s.OwnServer != nil && s.findPassword(l) {
			p = l.referredIn(p)
		}
	}
	return p
}

// RestorePasswords lends the passwords to which the pipelines in the data directory refer. It returns the logins that have none.
func (s *Session) RestorePasswords(ctx context.Context) (missing []databaseLogin, _ error) {
	all, err := s.Worker.Pipelines(ctx)
	seen := map[string]bool{} // a way back follows its pipeline, and must not give a target the source's password
	for _, status := range all {
		p, _ := s.Worker.Pipeline(ctx, status.Name) // a command that needs it reports the error
		for _, l := range LoginsOf(p) {
			if l.HasReference() && !seen[l.Variable()] && !s.findPassword(l) {
				missing = append(missing, l)
			}
			seen[l.Variable()] = true
		}
	}
	return missing, err
}

// RequirePasswords is like RestorePasswords, but asks for the missing passwords, or says where they belong.
func (s *Session) RequirePasswords(ctx context.Context) error {
	missing, err := s.RestorePasswords(ctx)
	for _, l := range missing {
		if !s.canAsk() {
			s.Notef("Warning: the data directory does not keep the password of %s. Put it into %s", l.Account(), l.Places(l.usesVariable))
		} else if err := s.askForLogin(ctx, l); err != nil {
			return err
		}
	}
	return err
}

// RefusedPassword matches the codes with which PostgreSQL and MySQL refuse a password, in any language.
var RefusedPassword = regexp.MustCompile(`\b28P01\b|\b1045 \(28000\)|(?i:error) 1045\b|password authentication failed|\(using password: `)

// PlanWithLogins returns the plan of a pipeline from WithPasswords. As psql does, it asks for a password only if a server wants one.
func (s *Session) PlanWithLogins(ctx context.Context, p *api.Pipeline) (api.PipelinePlan, error) {
	plan, err := s.Worker.PlanPipeline(ctx, *p)
	for _, l := range LoginsOf(*p) {
		at := slices.IndexFunc(plan.Problems, func(m api.PlanMessage) bool {
			return m.Subject == l.subject && RefusedPassword.MatchString(m.Message)
		})
		if at < 0 {
			continue
		}
		if l.HasReference() || !s.canAsk() {
			plan.Problems[at].Message = s.describeRefusal(l)
			continue
		}

		if err := s.askForLogin(ctx, l); err != nil {
			return plan, err
		}
		*p = l.referredIn(*p)
		return s.PlanWithLogins(ctx, p)
	}
	return plan, err
}

// HasRefusedLogin reports whether a plan has found that a password is refused.
func HasRefusedLogin(plan api.PipelinePlan) bool {
	return slices.ContainsFunc(plan.Problems, func(m api.PlanMessage) bool { return RefusedPassword.MatchString(m.Message) })
}

// describeRefusal explains a refused login. Only the command knows where the password is from.
func (s *Session) describeRefusal(l databaseLogin) string {
	text := "password authentication failed for " + l.Account()
	switch {
	case l.HasReference():
		return text + ". Check the user, and the password from " + cmp.Or(s.passwordOrigins[l.Variable()], l.Variable())
	case s.OwnServer == nil:
		return text + ". The URL has no password, and a running server gets none of yours. Put one into the URL, as in user:password@host"
	}
	return text + ". The URL has no password. Put it there, as in user:password@host, or into " + l.Places(l.usesVariable)
}
