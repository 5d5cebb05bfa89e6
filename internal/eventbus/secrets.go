package eventbus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/eventbus/webhook"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/providers"
)

// The parts of a webhook that may be secret are sealed, masked and resolved as the settings of a connector, under names
// that mark them as secrets. An inbound webhook is treated as one that has only secrets.

func secretKey(i int) string       { return "secrets." + strconv.Itoa(i) }
func headerKey(name string) string { return "headers." + name + ".secret" }

func settingsOf(w api.WebhookTarget) map[string]string {
	settings := map[string]string{"url": w.URL}
	for i, secret := range w.Secrets {
		settings[secretKey(i)] = secret
	}
	for name, value := range w.Headers {
		settings[headerKey(name)] = value
	}
	return settings
}

// withSettings returns a copy of a webhook with the values of other settings.
func withSettings(w api.WebhookTarget, settings map[string]string) api.WebhookTarget {
	w.URL, w.Headers, w.Secrets = settings["url"], maps.Clone(w.Headers), make([]string, len(w.Secrets))
	for i := range w.Secrets {
		w.Secrets[i] = settings[secretKey(i)]
	}
	for name := range w.Headers {
		w.Headers[name] = settings[headerKey(name)]
	}
	return w
}

func masked(w api.WebhookTarget) api.WebhookTarget {
	return withSettings(w, providers.Mask(settingsOf(w), providers.WebhookKeys))
}

// secretHolder is a webhook in its stored form.
type secretHolder struct {
	bus, owner string
	name       string // to which its secrets are bound
	stored     api.WebhookTarget
}

func (t *target) holder(bus string) secretHolder {
	return secretHolder{bus, t.rule.owner, nameOfTarget(bus, t.rule.name, t.name), *t.Webhook}
}

func (r *busRecord) holder(webhook string) secretHolder {
	stored := api.WebhookTarget{Secrets: r.Bus.Webhooks[webhook].Secrets}
	return secretHolder{r.Bus.Name, r.Owner, topicOf(r.Bus.Name) + "/" + webhook, stored}
}

// openWebhook is a webhook with its secrets in the clear.
type openWebhook struct {
	api.WebhookTarget
	keys     [][]byte
	resolved *providers.Resolved
}

func (s *Service) open(h secretHolder) (*openWebhook, error) {
	resolver := s.cfg.Secrets
	if h.owner != "" {
		resolver = resolver.OwnedBy(s.sessionOf(h.bus, h.owner))
	}
	resolved, err := resolver.Resolve(h.name, settingsOf(h.stored), providers.WebhookKeys)
	if err != nil {
		return nil, err
	}

	w := &openWebhook{WebhookTarget: withDefaults(withSettings(h.stored, resolved.Values)), resolved: resolved}
	for name, value := range w.Headers {
		if !httpguts.ValidHeaderFieldValue(value) {
			return nil, fmt.Errorf("headers: the value of %s has a line break or another control character", name)
		}
	}
	for _, secret := range w.Secrets {
		key, err := webhook.Key(secret)
		if err != nil {
			return nil, fmt.Errorf("secrets: %w", err)
		}
		w.keys = append(w.keys, key)
	}
	return w, nil
}

// seal puts a webhook that a user has sent into its stored form, and returns it opened. Masks in it stand for the secrets
// of the earlier one.
func (s *Service) seal(ctx context.Context, h *secretHolder, earlier api.WebhookTarget) (*openWebhook, error) {
	if len(h.stored.Secrets) > maxSecrets {
		return nil, fmt.Errorf("it may have %d secrets", maxSecrets)
	}
	settings, err := s.host.AcceptSecrets(ctx, h.name, settingsOf(h.stored), settingsOf(earlier))
	if err != nil {
		return nil, err
	}
	h.stored = withSettings(h.stored, settings)
	return s.open(*h)
}

// secretCache keeps a webhook open. It is safe for concurrent use.
type secretCache struct {
	mu      sync.Mutex
	webhook *openWebhook
	err     error
	readAt  time.Time
}

// get reads references again after a minute. While they can't be read, their last values stay, unless an ACL denies them.
func (c *secretCache) get(s *Service, h secretHolder) (*openWebhook, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch age := time.Since(c.readAt); {
	case c.webhook == nil && age < time.Second:
	case c.webhook != nil && (age < time.Minute || !c.webhook.resolved.HasReferences()):
	default:
		if w, err := s.open(h); err == nil || c.webhook == nil || errors.Is(err, access.ErrDenied) {
			c.webhook, c.err = w, err
		}
		c.readAt = time.Now()
	}
	return c.webhook, c.err
}

// SealSecrets seals the secrets of all webhooks that were stored in clear. This worker must lead, and have a key.
func (s *Service) SealSecrets(ctx context.Context) error {
	s.mu.RLock()
	names := slices.Collect(maps.Keys(s.buses))
	s.mu.RUnlock()

	var problems []error
	for _, name := range names {
		err := s.editExisting(ctx, name, func(b *bus, record *busRecord) error {
			records, err := s.sealedRecords(b, record)
			if err != nil || len(records) == 0 {
				return err
			}
			return s.host.Store(ctx, records, nil)
		})
		if err != nil && errs.KindOf(err) != errs.NotFound {
			problems = append(problems, fmt.Errorf("bus %s: %w", name, err))
		}
	}
	return errors.Join(problems...)
}

// sealed returns a stored webhook with its literal secrets sealed, and reports whether it had any.
func (s *Service) sealed(h secretHolder) (_ api.WebhookTarget, hasChanged bool) {
	before := settingsOf(h.stored)
	after := s.cfg.Secrets.Keyring.Seal(h.name, before, providers.WebhookKeys)
	return withSettings(h.stored, after), !maps.Equal(before, after)
}

// sealedRecords returns new records for a bus and for its rules, as far as they have literal secrets.
func (s *Service) sealedRecords(b *bus, record *busRecord) ([]table.Record, error) {
	changed := map[string]any{} // by key

	sealedBus := *record
	sealedBus.Bus.Webhooks = maps.Clone(record.Bus.Webhooks)
	for name, inbound := range record.Bus.Webhooks {
		if w, hasChanged := s.sealed(record.holder(name)); hasChanged {
			inbound.Secrets = w.Secrets
			sealedBus.Bus.Webhooks[name], changed[b.name] = inbound, &sealedBus
		}
	}

	b.mu.RLock()
	queued := slices.Collect(maps.Values(b.queued))
	b.mu.RUnlock()
	for _, t := range queued {
		if t.Webhook == nil {
			continue
		}
		if _, hasChanged := s.sealed(t.holder(b.name)); hasChanged {
			changed[b.name+ruleKeyPart+t.rule.name] = s.sealedRule(b.name, t.rule)
		}
	}

	var records []table.Record
	for key, value := range changed {
		encoded, err := newRecord(key, value)
		if err != nil {
			return nil, err
		}
		records = append(records, encoded)
	}
	return records, nil
}

func (s *Service) sealedRule(bus string, r *rule) ruleRecord {
	record := ruleRecord{
		header: header{recordVersion, r.owner},
		Rule:   api.BusRule{Name: r.name, Pattern: []byte(r.pattern), Targets: map[string]api.BusTarget{}, IsDisabled: r.isDisabled},
		Queues: map[string]string{},
	}
	for _, t := range r.targets {
		stored := t.BusTarget
		if t.Webhook != nil {
			w, _ := s.sealed(t.holder(bus))
			stored.Webhook = &w
		}
		if record.Rule.Targets[t.name] = stored; t.queue != "" {
			record.Queues[t.name] = t.queue
		}
	}
	return record
}
