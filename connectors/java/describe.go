package java

import (
	"context"
	"fmt"
	"regexp"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// description is the result of the call describe.
type description struct {
	Version               string
	TransactionBoundaries bool
	Keys                  []struct {
		Name, Type, Doc, Group, Display string
		Required                        bool
		Default                         *string
		Importance                      connectapi.Importance
		Width                           connectapi.Width
		Order                           int
		Dependents                      []string
	}
}

// describeAll returns all connectors in the jars, with their keys. A class that can't be loaded is among them, so that whoever
// tries to use it learns why.
func describeAll(ctx context.Context, pool *pool) ([]connectapi.Connector, error) {
	classes, err := findClasses(pool.options.jars)
	if err != nil {
		return nil, err
	}
	m, err := pool.acquire(nil)
	if err != nil {
		return nil, err
	}
	defer pool.release(m)

	var connectors []connectapi.Connector
	for _, c := range classes {
		described := description{Version: "undefined"}
		_, err := m.call(ctx, request{Call: "describe", Class: c.name}, &described)
		if err != nil && (m.ctx.Err() != nil || ctx.Err() != nil) {
			return nil, fmt.Errorf("loading %s: %w", c.name, err)
		}
		if err != nil {
			logger.Warn("a Java connector can't be loaded", "class", c.name, "error", err.Error())
		}

		definition := newConnector(pool, c).definition()
		definition.Version, definition.TransactionBoundaries = described.Version, described.TransactionBoundaries
		definition.Config = described.configDef()
		connectors = append(connectors, definition)
	}
	return connectors, nil
}

// workersKey matches the keys that the worker defines. Some connectors, such as MirrorMaker's, repeat them.
var workersKey = regexp.MustCompile(`^(name|connector\.(class|plugin\.version)|tasks\.max(\.enforce)?|` +
	`(key|value|header)\.converter(\.plugin\.version)?|transforms|predicates|config\.action\.reload|` +
	`errors\.(tolerance|retry\.timeout|retry\.delay\.max\.ms|log\.enable|log\.include\.messages|deadletterqueue\..*))$`)

func (d *description) configDef() *connectapi.ConfigDef {
	definition, _ := connectapi.NewConfigDef(hostKeys...)
	for _, k := range d.Keys {
		key := connectapi.ConfigKey{
			Name:       k.Name,
			Type:       configTypeOf(k.Type),
			Required:   k.Required,
			Default:    k.Default,
			Doc:        k.Doc,
			Importance: k.Importance,
			Group:      k.Group,
			Order:      k.Order,
			Width:      k.Width,
			Display:    k.Display,
			Dependents: k.Dependents,
		}

		if !workersKey.MatchString(k.Name) {
			_ = definition.Define(key) // the connector checks its keys itself, so one that can't be shown still works
		}
	}
	return definition
}

// configTypeOf returns the type with a name. One that is not known counts as a password, so that its value is not shown.
func configTypeOf(name string) connectapi.ConfigType {
	for t := range connectapi.PasswordConfig {
		if t.String() == name {
			return t
		}
	}
	return connectapi.PasswordConfig
}
