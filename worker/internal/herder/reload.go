package herder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control/service"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/worker/topics"
)

// A reload builds the target of a sink anew while the old one serves. A copy of the sink, the loader, writes the new
// target. Its configuration is all that is stored of a reload, so any leader can go on with it. This file has the calls
// of users, and reloadsteps.go what the leader does afterwards. See docs/internals/decisions/017-reload.md.

// reload is a reload that is under way.
type reload struct {
	sink   string
	config map[string]string // of the loader
}

func loaderOf(sink string) string { return sink + "-reload" }

func (r reload) loader() string   { return loaderOf(r.sink) }
func (r reload) id() string       { return r.config[connectapi.RebuildIDKey] }
func (r reload) source() string   { return r.config[connectapi.RebuildSourceKey] }
func (r reload) topics() []string { return strings.Split(r.config["topics"], ",") }

// reloadTimeLayout is the form of the time with which the id of a reload begins.
const reloadTimeLayout = "20060102-150405-"

// startedAt returns the end of the second in which the reload began.
func (r reload) startedAt() time.Time {
	second, _ := time.Parse(reloadTimeLayout, r.id()[:min(len(r.id()), len(reloadTimeLayout))]) // only planReload makes ids
	return second.Add(time.Second)
}

// signalID returns the id of the signal for the snapshot. Sources recognize a reload by its beginning.
func (r reload) signalID() string { return connectapi.RebuildSignalPrefix + r.id() }

// formerTarget returns the target state of the sink before the swap, or "" if the swap has not begun.
func (r reload) formerTarget() runtime.TargetState {
	return runtime.TargetState(r.config[runtime.ReloadFinishingKey])
}

func (r reload) info(state api.ReloadState) api.ReloadInfo {
	return api.ReloadInfo{ID: r.id(), Loader: r.loader(), State: state}
}

// firstInfo returns the state of a reload of which nothing else is known.
func (r reload) firstInfo() api.ReloadInfo {
	if r.source() != "" {
		return r.info(api.ReloadSnapshotting)
	}
	return r.info(api.ReloadLoading)
}

// rebuilder starts, advances and ends the reloads of sinks.
type rebuilder struct {
	configs  *topics.Config
	runtime  *runtime.Runtime
	statuses *topics.Statuses

	log          *slog.Logger
	membership   *membership
	statusWriter *statusWriter
	writeGate    *writeGate
	catalog      *catalog
	configurator *configurator
	controller   *controller
	deadLetters  *deadLetterQueues
	deleter      *deleter
	offsets      *offsetEditor
	signaler     *signaler
	status       *statusReader

	reloads *reloadTracker
}

// StartReload begins a reload of a sink. Only the leader can do that.
func (b *rebuilder) StartReload(ctx context.Context, name string, request api.ReloadRequest) (api.ReloadInfo, error) {
	if err := service.RefuseIfInPipeline(ctx, b.configs, name); err != nil {
		return api.ReloadInfo{}, err
	}
	if err := b.reloads.changing.Lock(ctx, name); err != nil {
		return api.ReloadInfo{}, err
	}
	defer b.reloads.changing.Unlock(name)

	r, signal, err := b.planReload(ctx, name, request)
	if err != nil {
		return api.ReloadInfo{}, blameRequest(err)
	}
	if err := b.createLoader(ctx, r); err != nil {
		return api.ReloadInfo{}, err
	}

	if err := b.startLoader(ctx, r, signal); err != nil {
		return api.ReloadInfo{}, errors.Join(blameRequest(err), b.deleter.deleteConnector(context.WithoutCancel(ctx), r.loader()))
	}
	b.log.Info("reload started", "connector", name, "id", r.id(), "topics", r.config["topics"], "source", r.source())

	info := r.firstInfo()
	info.Warnings = b.reloadWarnings(ctx, r)
	return info, nil
}

// planReload checks a request, and returns the reload for it. The signal is nil unless a snapshot is needed.
func (b *rebuilder) planReload(ctx context.Context, name string, request api.ReloadRequest) (reload, *api.Signal, error) {
	r := reload{sink: name}
	sink, err := b.catalog.currentConnector(ctx, name)
	if err != nil {
		return r, nil, err
	}
	if _, isTaken := b.configs.Get(r.loader()); isTaken {
		return r, nil, errs.Errorf(errs.AlreadyExists, "Connector %s already exists: if a reload is under way, "+
			"wait for it or cancel it", r.loader())
	}
	if sink.Config[connectapi.RebuildIDKey] != "" {
		return r, nil, errs.Errorf(errs.Invalid, "connector %s does a reload itself", name)
	}

	if r.config, err = b.runtime.LoaderConfig(ctx, r.loader(), sink.Config); err != nil {
		return r, nil, err
	}
	bounds, err := b.runtime.SinkBounds(ctx, name, sink.Config)
	if err != nil {
		return r, nil, err
	}
	chosen, err := chooseTopics(bounds.Starts, request)
	if err != nil {
		return r, nil, err
	}
	if request.FromSnapshot == "" && !request.Force {
		if err := b.checkKeysHaveNotMoved(name, chosen, bounds.Starts); err != nil {
			return r, nil, err
		}
	}

	r.config["topics"] = strings.Join(chosen, ",")
	r.config[connectapi.RebuildIDKey] = time.Now().UTC().Format(reloadTimeLayout) + uuid.New().String()[:6]
	r.config[connectapi.RebuildForceKey] = strconv.FormatBool(request.Force)
	r.config[connectapi.RebuildOfKey] = name
	runtime.SetLoaderSkipping(r.config, request.SkipBadRecords)
	if err := b.configurator.validate(ctx, r.config); err != nil || request.FromSnapshot == "" {
		return r, nil, err
	}

	if request.FromSnapshot == api.AutoSource {
		if request.FromSnapshot, err = b.onlySourceOf(ctx, chosen); err != nil {
			return r, nil, err
		}
	}
	if caller := b.catalog.limitedCaller(ctx); caller != nil { // the source gets a signal
		if err := caller.Require(access.Alter, access.Connector, request.FromSnapshot); err != nil {
			return r, nil, err
		}
	}
	r.config[connectapi.RebuildSourceKey] = request.FromSnapshot
	if source, _ := b.configs.Get(r.source()); !changesOf(b.catalog.Capabilities(source.Config), source.Config).After(sink.Config).HasTombstones {
		r.config[connectapi.RebuildLacksDeletesKey] = "true"
	}

	signal, err := b.snapshotSignal(ctx, r)
	if err == nil && !request.Force {
		err = b.checkIsOnlyWriter(ctx, r)
	}
	if err == nil {
		err = b.checkSourceCanSend(ctx, r, signal.Data.Tables)
	}
	return r, signal, err
}

// checkSourceCanSend asks the source whether it can send some tables for a reload, so that none starts only to get stuck.
func (b *rebuilder) checkSourceCanSend(ctx context.Context, r reload, tables []string) error {
	source, _ := b.configs.Get(r.source())
	problems, err := b.runtime.ReloadProblems(ctx, source.Config, tables)
	if len(problems) > 0 {
		return errs.Errorf(errs.Invalid, "connector %s can't send the tables: %s", r.source(), strings.Join(problems, "; "))
	}
	return err
}

// checkKeysHaveNotMoved returns an error if a topic has got more partitions. The changes of a key are in two of them then, and
// a reload would read those in any order.
func (b *rebuilder) checkKeysHaveNotMoved(sink string, topics []string, partitions connectapi.Offsets) error {
	counts := map[string]int{}
	for tp := range partitions {
		counts[tp.Topic]++
	}

	for _, topic := range topics {
		if b.statuses.HasGrown(sink, topic, counts[topic]) {
			return errs.Errorf(errs.Invalid, "topic %s has got more partitions, so a reload from it can bring back old values and "+
				"deleted rows. Reload from a snapshot of the source (from_snapshot), or accept that (force)", topic)
		}
	}
	return nil
}

// checkIsOnlyWriter returns an error if another source writes to a topic of a reload. The snapshot would lack its rows.
func (b *rebuilder) checkIsOnlyWriter(ctx context.Context, r reload) error {
	caller, reloaded := b.catalog.limitedCaller(ctx), r.topics()

	for _, name := range b.configs.Names() {
		other, _ := b.configs.Get(name)
		isSink := !b.catalog.isChangeSource(other.Config) && cmp.Or(other.Config["topics"], other.Config["topics.regex"]) != ""
		if name == r.source() || isSink {
			continue
		}

		for _, topic := range b.catalog.ActiveTopics(name) {
			if _, isReloaded := slices.BinarySearch(reloaded, topic); !isReloaded {
				continue
			}
			writer := "connector " + name
			if caller != nil && !caller.IsAllowed(access.Describe, access.Connector, name) {
				writer = "another connector"
			}
			return errs.Errorf(errs.Invalid, "%s writes to topic %s too, and a snapshot of %s would lack its rows. Reload from "+
				"the topic instead. If those rows should go, reload with force", writer, topic, r.source())
		}
	}
	return nil
}

// onlySourceOf returns the connector that writes the changes of a database to some topics. It returns an error if there are
// several, since the snapshot of one would lack the rows of the others.
func (b *rebuilder) onlySourceOf(ctx context.Context, topics []string) (string, error) {
	switch sources := b.catalog.changeSourcesOf(ctx, topics); len(sources) {
	case 0:
		return "", errs.Errorf(errs.Invalid, "no source on these workers is known to write the changes of a database to %.300s. "+
			"Name the source instead of %s, or reload from the topics", strings.Join(topics, ", "), api.AutoSource)
	case 1:
		return sources[0], nil
	default:
		return "", errs.Errorf(errs.Invalid, "the topics are written by several sources: %.300s. Name the topics of one at a "+
			"time. A topic that several write can only be reloaded from itself", strings.Join(sources, ", "))
	}
}

// chooseTopics returns the topics of a reload, given the first offsets of all topics of the sink.
func chooseTopics(starts connectapi.Offsets, request api.ReloadRequest) ([]string, error) {
	firstOffsets := map[string]int64{}
	for tp, start := range starts {
		firstOffsets[tp.Topic] = max(firstOffsets[tp.Topic], start)
	}
	if len(firstOffsets) == 0 {
		return nil, errs.Errorf(errs.Invalid, "none of the connector's topics exists")
	}

	chosen := slices.Compact(slices.Sorted(slices.Values(request.Topics)))
	if len(chosen) == 0 {
		chosen = slices.Sorted(maps.Keys(firstOffsets))
	}

	for _, topic := range chosen {
		first, isRead := firstOffsets[topic]
		if !isRead {
			return nil, errs.Errorf(errs.Invalid, "topic %.300q does not exist, or the connector does not read it", topic)
		}
		if first > 0 && request.FromSnapshot == "" && !request.Force {
			return nil, errs.Errorf(errs.Invalid, "topic %s begins at offset %d, so records were removed from it, as by "+
				"retention, and the result may lack rows. Reload from a snapshot of the source (from_snapshot), "+
				"or accept that (force)", topic, first)
		}
	}
	return chosen, nil
}

// snapshotSignal returns the signal that has the source send the tables of a reload's topics again.
func (b *rebuilder) snapshotSignal(ctx context.Context, r reload) (*api.Signal, error) {
	source, exists := b.configs.Get(r.source())
	if !exists {
		hint := ""
		if writer := b.catalog.changeSourceOf(ctx, r.topics()); writer != "" {
			hint = ": the sink's topics are written by " + writer
		}
		return nil, errs.Errorf(errs.Invalid, "there is no source connector %.300q%s", r.source(), hint)
	}

	tables, areNamed := b.catalog.tablesOfTopics(source.Config, r.topics())
	if !areNamed {
		if err := b.checkSnapshotFills(r, source.Config); err != nil {
			return nil, err
		}
	}

	signal := &api.Signal{ID: r.signalID(), Type: "execute-snapshot"}
	signal.Data.Tables = tables
	return signal, nil
}

// findTransform returns the type of the first transform of a connector whose type has the given suffix, or "".
func findTransform(config map[string]string, suffix string) string {
	for alias := range strings.SplitSeq(config["transforms"], ",") {
		if class := strings.TrimSpace(config["transforms."+strings.TrimSpace(alias)+".type"]); strings.HasSuffix(class, suffix) {
			return class
		}
	}
	return ""
}

// checkSnapshotFills returns an error unless a snapshot of all tables of the source puts all rows into a reload's topics.
func (b *rebuilder) checkSnapshotFills(r reload, source map[string]string) error {
	// An outbox is emptied, and a timestamp sends the rows to new topics.
	if class := cmp.Or(findTransform(source, "EventRouter"), findTransform(source, "TimestampRouter")); class != "" {
		return errs.Errorf(errs.Invalid, "a snapshot does not send all rows to the topics again, because %s has the "+
			"transform %s. Reload from the topics instead", r.source(), class)
	}

	written := b.catalog.ActiveTopics(r.source())
	for _, topic := range r.topics() {
		if !slices.Contains(written, topic) {
			return errs.Errorf(errs.Invalid, "connector %s is not known to write topic %s. Name only topics that "+
				"GET /connectors/%[1]s/topics lists; a topic is added there with its next record", r.source(), topic)
		}
	}
	return nil
}

// createLoader creates the loader as a stopped connector.
func (b *rebuilder) createLoader(ctx context.Context, r reload) error {
	return b.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if _, exists := b.configs.Get(r.loader()); exists {
			return errs.Errorf(errs.AlreadyExists, "Connector %s already exists", r.loader())
		}
		stopped := runtime.TargetStopped
		return w.PutConnector(ctx, r.loader(), r.config, &stopped)
	})
}

// startLoader lets the loader read its topics from their start, or from where the snapshot will begin.
func (b *rebuilder) startLoader(ctx context.Context, r reload, signal *api.Signal) error {
	request := offsets.Request{To: offsets.Earliest}
	if signal != nil {
		request.To = offsets.Latest
	}

	if _, err := b.offsets.editStopped(ctx, runtime.OffsetsEdit{Connector: r.loader(), Config: r.config, Request: request}); err != nil {
		return err
	}
	if err := b.controller.Resume(ctx, r.loader()); err != nil || signal == nil {
		return err
	}
	_, err := b.signaler.Signal(ctx, r.source(), *signal)
	return err
}

// Reload returns the state of a sink's last reload. Only the leader knows it. Of a reload that has ended, a new leader
// knows nothing.
func (b *rebuilder) Reload(name string) (api.ReloadInfo, error) {
	r, isUnderWay := b.catalog.findReload(name)
	info, isKnown := b.reloads.lastInfo(name)

	switch {
	case isUnderWay && info.ID != r.id():
		return r.firstInfo(), nil
	case isKnown:
		return info, nil
	}
	return info, errs.Errorf(errs.NotFound, "No reload of connector %s is under way", name)
}

// CancelReload gives a reload up, and deletes what the loader has written. Only the leader can do that.
func (b *rebuilder) CancelReload(ctx context.Context, name string) (api.ReloadInfo, error) {
	if err := b.reloads.changing.Lock(ctx, name); err != nil {
		return api.ReloadInfo{}, err
	}
	defer b.reloads.changing.Unlock(name)

	r, exists := b.catalog.findReload(name)
	if !exists {
		return api.ReloadInfo{}, errs.Errorf(errs.NotFound, "No reload of connector %s is under way", name)
	}
	return b.endReload(ctx, r, api.ReloadCancelled)
}

// reloadWarnings returns the warnings for the start of a reload.
func (b *rebuilder) reloadWarnings(ctx context.Context, r reload) []string {
	warnings := b.catalog.Capabilities(r.config).AdviceOn(connectapi.OnRebuild, b.catalog.adviceConfig(r.sink, r.config))

	if r.source() == "" {
		if sources := b.catalog.changeSourcesOf(ctx, r.topics()); len(sources) > 0 {
			warnings = append(warnings, outdatedRecordsWarning(sources[0])+snapshotReloadAdvice(r.sink, sources))
		}
		return warnings
	}

	source, _ := b.configs.Get(r.source())
	if _, areNamed := b.catalog.tablesOfTopics(source.Config, r.topics()); !areNamed {
		warnings = append(warnings, fmt.Sprintf("%s sends all of its tables again, because its topics are not named after them.", r.source()))
	}
	return warnings
}
