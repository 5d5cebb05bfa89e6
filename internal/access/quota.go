package access

import (
	"encoding/json"
	"maps"
	"math"
	"net/netip"
	"slices"
)

// The keys of quotas, as in Kafka.
const (
	ProducerByteRate       = "producer_byte_rate"
	ConsumerByteRate       = "consumer_byte_rate"
	RequestPercentage      = "request_percentage"
	ControllerMutationRate = "controller_mutation_rate"
	ConnectionCreationRate = "connection_creation_rate"
)

// The parts of an Entity.
const (
	UserEntity   = "user"
	ClientEntity = "client-id"
	IPEntity     = "ip"
)

// Entity is the owner of a quota: a user, a client id, both, or an IP address. With a nil name, the quota is the default
// for all who have none of their own.
type Entity map[string]*string

// Quota has the limits of an entity, by their keys.
type Quota struct {
	Entity Entity             `json:"entity"`
	Limits map[string]float64 `json:"limits"`
}

func (e Entity) String() string {
	text, _ := json.Marshal(e) // it sorts the keys, and can't fail
	return string(text)
}

func (q Quota) clone() Quota { return Quota{q.Entity, maps.Clone(q.Limits)} }

// Check returns an error if the quota is not valid.
func (q Quota) Check() error {
	keys, err := q.Entity.keys()
	if err != nil {
		return err
	}

	for key, limit := range q.Limits {
		isWhole := key == RequestPercentage || key == ControllerMutationRate || limit == math.Trunc(limit)
		switch {
		case !slices.Contains(keys, key):
			return invalidf("there is no quota %.100q for %s; there are %v", key, q.Entity, keys)
		case !(limit > 0) || limit > math.MaxInt64:
			return invalidf("the quota %s must be a number above 0, not %v", key, limit)
		case !isWhole:
			return invalidf("the quota %s must be a whole number, not %v", key, limit)
		}
	}
	return nil
}

// keys returns the keys of the quotas that an entity can have.
func (e Entity) keys() ([]string, error) {
	if address, isIP := e[IPEntity]; isIP && len(e) == 1 {
		if address != nil {
			if parsed, err := netip.ParseAddr(*address); err != nil || parsed.Unmap().String() != *address {
				return nil, invalidf("%.100q is not an IP address in its shortest form", *address)
			}
		}
		return []string{ConnectionCreationRate}, nil
	}

	isValid := len(e) > 0
	for part, name := range e {
		isValid = isValid && (part == UserEntity || part == ClientEntity)
		if name == nil {
			continue
		}
		if err := checkName("the "+part, *name, maxNameBytes); isValid && err != nil {
			return nil, err
		}
	}
	if !isValid {
		return nil, invalidf("a quota is for a user, a client-id, both of them, or an ip")
	}
	return []string{ProducerByteRate, ConsumerByteRate, RequestPercentage, ControllerMutationRate}, nil
}

// ClientLimit is a limit that applies to a client.
type ClientLimit struct {
	Rate float64

	// Account is the same for all clients that share the limit.
	Account string
}

// ClientLimits returns the limits of a client by their keys. Each is from the most specific quota that has it.
func (s *Store) ClientLimits(user, clientID string) map[string]ClientLimit {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.quotas) == 0 {
		return nil
	}

	limits := map[string]ClientLimit{}
	for _, entity := range []Entity{
		{UserEntity: &user, ClientEntity: &clientID},
		{UserEntity: &user, ClientEntity: nil},
		{UserEntity: &user},
		{UserEntity: nil, ClientEntity: &clientID},
		{UserEntity: nil, ClientEntity: nil},
		{UserEntity: nil},
		{ClientEntity: &clientID},
		{ClientEntity: nil},
	} {
		for key, rate := range s.quotas[entity.String()].Limits {
			if _, hasLimit := limits[key]; !hasLimit {
				limits[key] = ClientLimit{rate, key + entity.withNames(user, clientID).String()}
			}
		}
	}
	return limits
}

// withNames returns an entity with the same parts for a certain client. A default gives each client a limit of its own.
func (e Entity) withNames(user, clientID string) Entity {
	named := Entity{UserEntity: &user, ClientEntity: &clientID}
	maps.DeleteFunc(named, func(part string, _ *string) bool {
		_, hasPart := e[part]
		return !hasPart
	})
	return named
}

// ConnectionRate returns how many connections an address may open in a second, or 0 if no quota says that.
func (s *Store) ConnectionRate(address netip.Addr) float64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.quotas) == 0 {
		return 0
	}

	if rate := s.quotas[Entity{IPEntity: new(address.String())}.String()].Limits[ConnectionCreationRate]; rate > 0 {
		return rate
	}
	return s.quotas[Entity{IPEntity: nil}.String()].Limits[ConnectionCreationRate]
}
