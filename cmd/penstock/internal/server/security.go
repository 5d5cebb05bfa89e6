package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/penstockio/penstock/broker"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/rest"
	"github.com/penstockio/penstock/rest/logging"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker"
)

// openAccess makes the store of users and rules, and the audit log. All parts of the node share them.
func (n *node) openAccess(p parts) error {
	s := n.settings
	superUsers, err := access.ParseSuperUsers(s.values["super.users"] + ";" + s.values["broker.super.users"])
	if err != nil {
		return err
	}
	topic := s.Get("access.storage.topic", access.DefaultTopic)
	if p.broker && topic != access.DefaultTopic {
		return fmt.Errorf("access.storage.topic=%s: a penstock broker keeps its users in %s. Remove the setting", topic, access.DefaultTopic)
	}

	recordsAllows, allowsErr := s.getBool("audit.allows")
	allowsInsecure, insecureErr := s.getBool("allow.insecure.listeners")
	password, passwordErr := s.readBootstrapPassword()
	localUsers, localErr := localuser.NewGuard(kafka.SplitList(s.values[localuser.Setting]), localuser.PeerOf)
	if err := errors.Join(allowsErr, insecureErr, passwordErr, localErr, s.checkAuditDir(p)); err != nil {
		return err
	}
	if !allowsInsecure {
		n.localUsers = localUsers
	}

	n.audit = audit.New(audit.Config{Dir: s.auditDir(), RecordsAllows: recordsAllows}, n.log.With(logging.NameKey, "audit"))
	store := access.NewStore(access.Config{
		SuperUsers:  superUsers,
		Topic:       topic,
		WorkerGroup: s.WorkerValue("group.id"),
		WorkerTopics: []string{
			s.WorkerValue("config.storage.topic"), s.WorkerValue("offset.storage.topic"),
			s.WorkerValue("status.storage.topic"), s.WorkerValue("schema.storage.topic"),
		},
		LocalUsers: n.localUsers,
		Audit:      n.audit,
	})
	n.security = broker.Security{
		Access:                  store,
		BootstrapUser:           s.values["bootstrap.user"],
		BootstrapPassword:       password,
		AllowsInsecureListeners: allowsInsecure,
	}
	return nil
}

// WorkerValue returns the value of a worker's key, or its default.
func (s *Settings) WorkerValue(name string) string {
	keys := worker.Keys()
	key := keys[slices.IndexFunc(keys, func(key connectapi.ConfigKey) bool { return key.Name == name })]
	return strings.TrimSpace(s.Get(name, *key.Default))
}

// readBootstrapPassword returns the password of bootstrap.user, or "" if there is no such user.
func (s *Settings) readBootstrapPassword() (string, error) {
	user, file := s.values["bootstrap.user"], s.values["bootstrap.password.file"]
	switch {
	case s.values["bootstrap.password"] != "":
		return "", errors.New("bootstrap.password is not read: put the password into a file, and name it in bootstrap.password.file")
	case user == "" && file == "":
		return "", nil
	case user == "" || file == "":
		return "", errors.New("bootstrap.user and bootstrap.password.file need each other: " + access.FirstUserAdvice)
	}

	password, _, err := textfile.ReadSecret(file)
	if err != nil { // the value is not repeated: it may be the password itself
		return "", fmt.Errorf("bootstrap.password.file (from %s) can't be read: %w", s.origins["bootstrap.password.file"], errors.Unwrap(err))
	}
	if password == "" {
		return "", fmt.Errorf("bootstrap.password.file=%s is empty: write the password of %s into it", file, user)
	}
	return password, nil
}

func (s *Settings) auditDir() string {
	return s.Get("audit.dir", filepath.Join(s.Get("data-dir", DefaultDataDir), "audit"))
}

// privatePaths returns the files and folders with the node's configuration, its credentials and its audit log.
func (s *Settings) privatePaths() []string {
	paths := []string{s.file, s.values["bootstrap.password.file"], s.auditDir()}
	for key, path := range s.values {
		if strings.HasSuffix(key, keystore.KeystoreKey) { // each listener and each kind of client has a prefix
			paths = append(paths, strings.TrimSpace(path))
		}
	}
	return paths
}

// checkAuditDir returns an error if the audit log lies in a folder of plugins. Those who install plugins may write there.
func (s *Settings) checkAuditDir(p parts) error {
	if !p.worker {
		return nil
	}

	dir := realPath(s.auditDir())
	for _, folder := range kafka.SplitList(s.pluginPath()) {
		if relative, err := filepath.Rel(realPath(folder), dir); err == nil && filepath.IsLocal(relative) {
			return fmt.Errorf("audit.dir=%s lies in %s, which is in plugin.path: choose another folder for one of them", s.auditDir(), folder)
		}
	}
	return nil
}

// realPath returns an absolute path without symbolic links. Its end need not exist.
func realPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil || filepath.Dir(path) == path {
		return cmp.Or(resolved, path)
	}
	return filepath.Join(realPath(filepath.Dir(path)), filepath.Base(path))
}

// checkOpenListeners returns an error if everybody may do everything, although other machines can reach the REST interface.
func (n *node) checkOpenListeners() error {
	if !n.security.Access.IsOpen() {
		return nil
	}

	for i, listener := range slices.Concat(n.restConfig.Listeners, n.restConfig.AdminListeners) {
		key := "listeners"
		if i >= len(n.restConfig.Listeners) {
			key = "admin.listeners"
		}

		switch address := listener.Addr().String(); {
		case rest.IsLoopback(listener):
		case n.security.AllowsInsecureListeners:
			n.log.Warn(access.OpenWarning, slog.String(key, address))
		default:
			return access.OpenListenerError(key, address)
		}
	}
	return nil
}

// offerToken writes the token that clients need where the system can't tell who they are. It removes the token when the server
// gets users, or when stop is called.
func (n *node) offerToken(ctx context.Context) (stop func()) {
	if n.localUsers == nil {
		return func() {}
	}

	var addresses []string
	for _, address := range n.listenerAddresses() {
		addresses = append(addresses, address.String())
	}

	store := n.security.Access
	remove, err := n.localUsers.WriteTokens(addresses)
	if err != nil && store.IsOpen() {
		n.log.Warn("the listeners serve only health and metrics until there is a user", "error", err)
	}

	ctx, cancel := context.WithCancel(ctx)
	var watch sync.WaitGroup
	watch.Go(func() {
		defer remove()
		for changed := store.Changed(); store.IsOpen(); changed = store.Changed() {
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		watch.Wait()
	}
}

// accessTopic returns how a worker without a broker gets its users and rules.
func (n *node) accessTopic() *worker.AccessTopic {
	asksForLogins := slices.ContainsFunc(n.restConfig.Security.Methods, func(m rest.LoginMethod) bool { return m != rest.NoLogin })
	hasSuperUsers := !n.security.Access.IsOpen()
	return &worker.AccessTopic{
		IsRequired:        asksForLogins || hasSuperUsers || n.security.BootstrapUser != "",
		BootstrapUser:     n.security.BootstrapUser,
		BootstrapPassword: n.security.BootstrapPassword,
		CheckOpen:         n.checkOpenListeners,
	}
}
