package broker

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker/internal/kafka"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/access/servertls"
)

// The settings about logins that are not in Keys, and so are never shown to clients.
const (
	protocolMap    = "listener.security.protocol.map"
	superUsers     = "super.users"
	authorizerName = "authorizer.class.name"
	saslMechanisms = "sasl.enabled.mechanisms"
	plainInsecure  = "sasl.plain.insecure" // not Kafka's
)

// Those that only listeners with TLS or with SASL read.
var (
	tlsKeys  = append([]string{login.MappingRulesKey, login.NameSourceKey}, servertls.Keys...)
	saslKeys = append([]string{saslMechanisms, plainInsecure}, login.TokenKeys...)
)

// SecurityKeys lists the settings about logins and encryption.
var SecurityKeys = slices.Concat([]string{protocolMap, superUsers, authorizerName}, tlsKeys, saslKeys)

// listenerPrefix begins the settings of a single listener: listener.name.<name>.<setting>.
const listenerPrefix = "listener.name."

// limitKeys are those of Keys that a listener can have for itself.
var limitKeys = []string{
	maxConnections, maxConnectionsPerIP, maxConnectionsPerUser, connectionRate, connectionRatePerIP, maxPendingLogins,
	loginTimeoutMs, failedLoginDelayMs, maxReauthMs, requestMaxBytes, connectionsMaxIdleMs,
}

// protocol is a security protocol of Kafka.
type protocol struct{ hasTLS, hasSASL bool }

var protocols = map[string]protocol{
	"PLAINTEXT":      {},
	"SSL":            {hasTLS: true},
	"SASL_PLAINTEXT": {hasSASL: true},
	"SASL_SSL":       {hasTLS: true, hasSASL: true},
}

// protocolOf returns the protocol of a listener. mapping is the value of the setting protocolMap.
func protocolOf(name, mapping string) (protocol, error) {
	for pair := range strings.SplitSeq(strings.ToUpper(strings.ReplaceAll(mapping, " ", "")), ",") {
		listener, protocolName, _ := strings.Cut(pair, ":")
		p, isKnown := protocols[protocolName]
		switch {
		case pair == "":
		case !isKnown:
			return p, fmt.Errorf("broker.%s: want NAME:PROTOCOL with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, not %q",
				protocolMap, pair)
		case listener == name:
			return p, nil
		}
	}

	p, isProtocol := protocols[name]
	soundsProtected := strings.Contains(name, "SSL") || strings.Contains(name, "TLS") || strings.Contains(name, "SASL")
	if !isProtocol && (soundsProtected || strings.TrimSpace(mapping) != "") {
		return p, fmt.Errorf("it has no security protocol: broker.%s does not name it", protocolMap)
	}
	return p, nil
}

// cutListener splits a setting of a single listener. Kafka puts the name of a mechanism before some, which is dropped.
func cutListener(name string) (listener, key string, ok bool) {
	rest, ok := strings.CutPrefix(name, listenerPrefix)
	if !ok {
		return "", name, false
	}

	listener, key, _ = strings.Cut(rest, ".")
	for _, mechanism := range login.Mechanisms {
		key = strings.TrimPrefix(key, strings.ToLower(mechanism)+".")
	}
	return strings.ToUpper(listener), key, true
}

// settingsOf returns the settings of all listeners, with those for one in their place.
func settingsOf(listener string, given map[string]string) map[string]string {
	own := maps.Clone(given)
	for name, value := range given {
		if forListener, key, ok := cutListener(name); ok && forListener == listener {
			own[key] = value
		}
	}
	return own
}

// configureListeners reads how the clients of each listener log in.
func (b *Broker) configureListeners(given map[string]string) error {
	for i := range b.listeners {
		l := &b.listeners[i]
		if err := l.configure(settingsOf(l.Name, given), b.access, b.log.With("listener", l.Name)); err != nil {
			return fmt.Errorf("broker listener %s: %w", l.Name, err)
		}
	}
	return b.checkSettingsAreUsed(given)
}

func (l *boundListener) configure(given map[string]string, store *access.Store, log *slog.Logger) error {
	p, err := protocolOf(l.Name, given[protocolMap])
	if err != nil {
		return err
	}
	values, err := resolveSettings(given, slog.New(slog.DiscardHandler)) // unknown ones were logged already
	if err != nil {
		return err
	}
	l.served = &kafka.Listener{Name: l.Name, Limits: values.limits(), MaxSessionTime: values.duration(maxReauthMs)}

	logins := login.Config{Store: store}
	if p.hasTLS {
		if l.served.TLS, err = servertls.New(given, log); err != nil {
			return err
		}
		if logins.Names, err = login.NewNameMapping(given); err != nil {
			return err
		}
	}
	if p.hasSASL {
		if logins.Tokens, err = login.NewTokens(given, log); err != nil {
			return err
		}
		isPrivate := p.hasTLS || l.isLoopback() || given[plainInsecure] == "true"
		if l.served.Mechanisms, err = mechanismsOf(given[saslMechanisms], isPrivate, logins.Tokens != nil); err != nil {
			return err
		}
	}
	l.served.Logins = login.New(logins)
	return nil
}

// mechanismsOf returns the mechanisms in a list, or all that can be used if it is empty. Two of them send their secret as it is,
// so they need a connection that others can't read.
func mechanismsOf(list string, isPrivate, hasTokens bool) ([]string, error) {
	check := func(mechanism string) error {
		switch {
		case !slices.Contains(login.Mechanisms, mechanism):
			return fmt.Errorf("%s: %s is not served, only %s", saslMechanisms, mechanism, strings.Join(login.Mechanisms, ", "))
		case mechanism == login.OAuthBearer && !hasTokens:
			return fmt.Errorf("%s: %s needs %s; tokens without a signature are never accepted", saslMechanisms, mechanism, login.JWKSKey)
		case (mechanism == login.Plain || mechanism == login.OAuthBearer) && !isPrivate:
			return fmt.Errorf("%s: with %s, secrets would cross the network as they are. Use SASL_SSL or SCRAM, or set broker.%s=true",
				saslMechanisms, mechanism, plainInsecure)
		}
		return nil
	}

	mechanisms := strings.FieldsFunc(strings.ToUpper(list), func(r rune) bool { return r == ',' || r == ' ' })
	if len(mechanisms) == 0 {
		return slices.DeleteFunc(slices.Clone(login.Mechanisms), func(m string) bool { return check(m) != nil }), nil
	}
	for _, mechanism := range mechanisms {
		if err := check(mechanism); err != nil {
			return nil, err
		}
	}
	return mechanisms, nil
}

// checkSettingsAreUsed returns an error for a setting of TLS or SASL that no listener reads. Its user believes in a protection
// that is not there.
func (b *Broker) checkSettingsAreUsed(given map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		forListener, key, isForOne := cutListener(name)
		needsTLS, needsSASL := slices.Contains(tlsKeys, key), slices.Contains(saslKeys, key)
		reads := func(l boundListener) bool {
			return (!isForOne || l.Name == forListener) &&
				(needsTLS && l.served.TLS != nil || needsSASL && l.served.Mechanisms != nil)
		}

		asksForNothing := slices.Contains([]string{"", "none", "DEFAULT"}, strings.TrimSpace(given[name]))
		if (needsTLS || needsSASL) && !asksForNothing && !slices.ContainsFunc(b.allListeners(), reads) {
			return fmt.Errorf("broker.%s would protect nothing, since no listener reads it: give one the protocol for it, as in "+
				"broker.listeners=SASL_SSL://:9093", name)
		}

		isAboutClients := strings.HasPrefix(key, "ssl.truststore.") || strings.HasPrefix(key, "ssl.principal.")
		asksClients := func(l boundListener) bool { return reads(l) && l.served.TLS.AsksForCertificates() }
		if needsTLS && isAboutClients && !asksForNothing && !slices.ContainsFunc(b.allListeners(), asksClients) {
			return fmt.Errorf("broker.%s would protect nothing, since no client is asked for a certificate: set "+
				"broker.ssl.client.auth, or remove it", name)
		}
	}
	return nil
}

func (l *boundListener) isLoopback() bool { return l.socket.Addr().(*net.TCPAddr).IP.IsLoopback() }

// startAccess reads the users and rules, and creates the first user if that is asked for.
func (b *Broker) startAccess(ctx context.Context) error {
	t := newAccessTopic(b.store, b.topics, b.access)
	if err := t.catchUp(ctx); err != nil {
		return err
	}
	b.access.SetLog(t)
	if !b.access.IsOpen() { // because of super.users, perhaps: workers have to find the topic
		if _, err := t.create(ctx); err != nil {
			b.log.Error("the topic for users and ACLs could not be created", "error", err)
		}
	}

	if user := b.security.BootstrapUser; user != "" {
		isCreated, err := b.access.Bootstrap(ctx, user, b.security.BootstrapPassword)
		if err != nil {
			return fmt.Errorf("creating the first user (bootstrap.user): %w", err)
		}
		if isCreated {
			b.log.Info("the first user was created", "user", user)
		} else {
			b.log.Info("bootstrap.user is ignored, since there are users already")
		}
	}
	if err := b.checkOpenListeners(); err != nil {
		return err
	}

	ctx, b.stopFollowing = context.WithCancel(context.WithoutCancel(ctx))
	b.following.Go(func() { t.follow(ctx, func(err error) { b.accessError.Store(&err) }) })
	return nil
}

// checkOpenListeners returns an error if everybody may do everything, although other machines can connect.
func (b *Broker) checkOpenListeners() error {
	if !b.access.IsOpen() {
		return nil
	}
	if b.wantsAuthorizer {
		return fmt.Errorf("broker.%s asks for ACLs, but nobody could make them: %s", authorizerName, access.FirstUserAdvice)
	}

	for _, l := range b.allListeners() {
		switch {
		case l.isLoopback():
		case b.security.AllowsInsecureListeners:
			b.log.Warn(access.OpenWarning, "listener", l.Name, "address", l.socket.Addr().String())
		case l.key != "":
			return access.OpenListenerError(l.key, l.socket.Addr().String())
		default:
			return access.OpenListenerError("broker.listeners", l.Address())
		}
	}
	return nil
}

// Access returns the broker's users and rules. They are known when Start has returned.
func (b *Broker) Access() *access.Store { return b.access }

// Warnings returns what an operator has to look at, although the broker works. Anybody may see them.
func (b *Broker) Warnings() (warnings []string) {
	for _, l := range b.allListeners() {
		if !l.isLoopback() && b.access.IsOpen() {
			warnings = append(warnings, "broker listener "+l.Name+": "+access.OpenWarning)
		}
		if l.served.TLS != nil && l.served.TLS.Warning() != "" {
			warnings = append(warnings, "broker listener "+l.Name+": "+l.served.TLS.Warning())
		}
	}
	if err := b.store.TierHealth(); err != nil { // as an error of Health it would take a working broker out of service
		warnings = append(warnings, err.Error())
	}
	if b.txns.IsNearlyFull() {
		warnings = append(warnings, "there are so many transactional ids that only super users may add more")
	}
	if b.groups.IsNearlyFull() {
		warnings = append(warnings, "consumer groups take most of broker.group.memory.max.bytes: delete some, or raise it")
	}
	return warnings
}

// accessProblem returns why users and rules are not what the topic says, or why changes can't be audited.
func (b *Broker) accessProblem() error {
	var readError error
	if stored := b.accessError.Load(); stored != nil {
		readError = *stored
	}
	return cmp.Or(readError, b.access.Problem(), b.access.Audit().Problem())
}
