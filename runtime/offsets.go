package runtime

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/sink"
)

// Offsets returns the committed offsets of a connector, whose configuration may hold references.
func (e *offsetEditor) Offsets(ctx context.Context, connector string, cfg map[string]string) (_ []connectapi.Position, err error) {
	resolved, err := e.resolveFrameworkKeys(cfg)
	if err != nil {
		return nil, err
	}
	defer func() { err = resolved.HideInError(err) }()

	if e.isSink(cfg) {
		group, err := e.openGroup(connector, resolved.Values)
		if err != nil {
			return nil, err
		}
		defer group.Admin.Close()
		return group.Committed(ctx)
	}

	store, err := e.openOffsetStore(ctx, connector, resolved.Values, nil)
	if err != nil {
		return nil, err
	}
	defer store.close()
	return store.Committed(ctx, connector)
}

// SinkLag returns the number of records that follow the committed offsets of a sink, whose configuration may hold references.
func (e *offsetEditor) SinkLag(ctx context.Context, connector string, cfg map[string]string) (_ int64, err error) {
	resolved, err := e.resolveFrameworkKeys(cfg)
	if err != nil {
		return 0, err
	}
	defer func() { err = resolved.HideInError(err) }()

	group, err := e.openGroup(connector, resolved.Values)
	if err != nil {
		return 0, err
	}
	defer group.Admin.Close()
	return group.Lag(ctx)
}

// OffsetsEdit is a change of a connector's offsets.
type OffsetsEdit struct {
	Connector string
	Config    map[string]string // may hold references
	Request   offsets.Request
	IsLimited bool // it comes from a user who is no super user

	// Guard calls store, perhaps several times, while no task of the connector can run. Without a Guard, the edit is a dry run.
	Guard func(store func(context.Context) error) error
}

// EditedOffsets is the result of an [OffsetsEdit].
type EditedOffsets struct {
	Changes     []offsets.Change
	IsConfirmed bool // the connector has said that it keeps no other offsets, or has changed those too
}

// EditOffsets changes the offsets of a connector. An error of the kind [connectapi.Config] means that the request is wrong.
func (e *offsetEditor) EditOffsets(ctx context.Context, edit OffsetsEdit) (result EditedOffsets, err error) {
	resolved, err := e.resolve(edit.Config)
	if err != nil {
		return result, err
	}

	edit.Config = resolved.Values
	if e.isSink(edit.Config) {
		result.Changes, err = e.editSinkOffsets(ctx, edit)
	} else {
		result, err = e.editSourceOffsets(ctx, edit, resolved)
	}
	return result, resolved.HideInError(err)
}

func (e *offsetEditor) editSinkOffsets(ctx context.Context, edit OffsetsEdit) ([]offsets.Change, error) {
	group, err := e.openGroup(edit.Connector, edit.Config)
	if err != nil {
		return nil, err
	}
	defer group.Admin.Close()

	changes, err := group.Plan(ctx, edit.Request)
	switch {
	case err != nil || edit.Guard == nil:
		return changes, err
	case edit.Request.To == offsets.Deleted:
		return changes, edit.Guard(group.Delete)
	}
	return changes, edit.Guard(func(ctx context.Context) error { return group.Store(ctx, changes) })
}

// openGroup returns the consumer group of a sink. The caller has to close its client.
func (e *offsetEditor) openGroup(connector string, cfg map[string]string) (*offsets.Group, error) {
	overrides := kafka.Overrides(cfg, "consumer")
	client, err := e.clientsFor(cfg).ConsumerCluster("connector-offsets-"+connector, overrides)
	if err != nil {
		return nil, err
	}

	rights := e.rightsOf(connector, cfg)
	listTopics := func(ctx context.Context) ([]string, error) {
		return sink.ListTopics(ctx, e.clientsFor(cfg), cfg, rights.mayRead)
	}
	return &offsets.Group{
		Admin:          kadm.NewClient(client),
		Name:           e.consumerGroup(connector, cfg),
		ListTopics:     listTopics,
		MayRead:        rights.mayRead,
		InstancePrefix: e.taskIDPrefix(connector),
		StartsAtEnd:    e.clients.ConsumerSetting("auto.offset.reset", overrides) == "latest",
	}, nil
}

func (e *offsetEditor) editSourceOffsets(
	ctx context.Context, edit OffsetsEdit, config *providers.Resolved,
) (result EditedOffsets, err error) {
	store, err := e.openOffsetStore(ctx, edit.Connector, edit.Config, nil)
	if err != nil {
		return result, err
	}
	defer store.close()
	committed, err := store.Committed(ctx, edit.Connector)
	if err != nil {
		return result, err
	}

	class, err := e.plugins.Find(ctx, plugins.SelectorOf(edit.Config))
	if err != nil {
		return result, err
	}
	process, err := e.startPlugin(ctx, class, edit.Config, e.pluginLog(edit.Connector, class, config))
	if err != nil {
		return result, err
	}
	defer func() { _ = process.Stop(ctx) }() // only its answers matter, not how it ends

	source := offsets.Source{Process: process, Class: class.Name, Config: edit.Config, Committed: committed}
	if result.Changes, err = source.Plan(ctx, edit.Request); err != nil {
		return result, err
	}
	positions := offsets.Positions(result.Changes)
	if err := e.checkRoom(ctx, edit, positions); err != nil {
		return result, err
	}

	isDryRun := edit.Guard == nil
	if result.IsConfirmed, err = source.Announce(ctx, result.Changes, isDryRun); err != nil || isDryRun {
		return result, err
	}

	return result, edit.Guard(func(ctx context.Context) error {
		if err := e.checkRoom(ctx, edit, positions); err != nil { // other edits may have been stored meanwhile
			return err
		}

		firstTask := e.taskIDPrefix(edit.Connector) + "0"
		if err := store.overwrite(ctx, edit.Connector, firstTask, positions); err != nil {
			return fmt.Errorf("writing the offsets of connector %s: %w", edit.Connector, err)
		}
		return nil
	})
}

// checkRoom returns an error if an edit would add too much to the workers' offset topic, which every worker has in
// memory. That topic also gets the edits of a connector that has its own.
func (e *offsetEditor) checkRoom(ctx context.Context, edit OffsetsEdit, positions []connectapi.Position) error {
	if !edit.IsLimited {
		return nil
	}

	hasRoom, err := e.offsets.HasRoom(ctx, edit.Connector, positions)
	if err != nil || hasRoom {
		return err
	}
	return &connectapi.Error{Kind: connectapi.Config, Err: errors.New("the source offsets of all connectors would " +
		"take too much memory with these new partitions or longer offsets: have a super user make this change")}
}
