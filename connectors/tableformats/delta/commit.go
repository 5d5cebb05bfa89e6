package delta

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	parquetmetadata "github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

// dataSuffix ends the names of the sink's data files, which need no escapes in a URI.
const dataSuffix = ".penstock.zstd.parquet"

// loadSuffix ends the names of the files that the writers of a load have written.
const loadSuffix = ".load" + dataSuffix

// NewFile returns a name that sorts behind those of earlier files.
func (*tableLog) NewFile(c *logtables.Contents, _ time.Time, _ *logtables.File) logtables.FilePlan {
	columns, name := c.Columns, "part-"+uuid.NewV7().String()
	return logtables.FilePlan{
		Path:     name + dataSuffix,
		LoadPath: name + loadSuffix,
		Columns:  columns,
		Stats: func(footer *parquetmetadata.FileMetaData, sortedBy []string) string {
			return statsOf(columns, footer, sortedBy)
		},
	}
}

// Commit writes the differences between two versions as the next file of the log.
func (l *tableLog) Commit(ctx context.Context, next *logtables.Version, op logtables.Operation) error {
	now := time.Now().UnixMilli()
	vectors := newVectorFile()
	ofFiles, err := l.fileActions(next, op, now, vectors)
	if err == nil && !vectors.isEmpty() {
		err = filestore.Write(ctx, l.folder, vectors.path(), vectors.contents)
	}
	if err != nil {
		return err
	}
	lists, err := l.writeLists(ctx, next.StagedFiles())
	if err != nil {
		return err
	}

	info, isReset := l.commitInfo(op, now), l.chain.isBroken && !next.LacksCommit
	l.link(info.CommitInfo, isReset)
	if next.LacksCommit && l.mayLackChanges() {
		info.CommitInfo[restoredMember] = true
	}
	actions := slices.Concat([]*action{info}, l.tableActions(next, lists, now), ofFiles)

	var text bytes.Buffer
	for _, a := range actions {
		if err := json.NewEncoder(&text).Encode(a); err != nil {
			return err
		}
	}
	if err := l.writeNext(ctx, text.Bytes()); err != nil {
		if errors.Is(err, fs.ErrExist) {
			l.removeLists(ctx, lists, l.lists)
			if !vectors.isEmpty() {
				_ = l.folder.Remove(ctx, vectors.path()) // or else Clean finds it
			}
		}
		return fmt.Errorf("committing version %d of %s: %w", l.commits, l.folder.URL(), err)
	}

	l.removeLists(ctx, l.lists, lists)
	l.lists = lists
	for _, a := range actions {
		l.apply(a)
	}
	l.noteAuthor(l.commits, commitTraits{info: info.CommitInfo})
	l.noteCommit(text.Bytes())
	if isReset {
		l.chain.isBroken = false
	}
	_ = l.checkpointIfDue(ctx) // the next commit tries again, and Clean returns the error
	return nil
}

// writeNext writes the next commit. A log that has lost the last one since it was loaded counts as changed by another writer.
func (l *tableLog) writeNext(ctx context.Context, text []byte) error {
	next := logtables.NextEntry{Log: l.log, Name: commitName(l.commits), Text: text}
	next.HasBase = func() (bool, error) {
		if l.commits == 0 || l.lastHash == sha256.Sum256(nil) {
			return true, nil
		}
		isIntact, _, err := l.hasLastCommit(ctx)
		return isIntact, err
	}
	next.MayCount = func() (bool, error) { // the base was overwritten, or a checkpoint stands for it
		entries, err := l.log.List(ctx, "", fmt.Sprintf("%020d", l.commits-1))
		return slices.ContainsFunc(entries, func(e filestore.Entry) bool {
			_, rest, isNumbered := splitName(e.Name)
			return e.Name == commitName(l.commits-1) || isNumbered && strings.HasPrefix(rest, "checkpoint.")
		}), err
	}
	return next.Write(ctx)
}

func (l *tableLog) commitInfo(op logtables.Operation, now int64) *action {
	name, parameters := "MERGE", map[string]string{}
	switch {
	case l.commits == 0:
		name = "CREATE TABLE"
	case op == logtables.Overwrite:
		name, parameters["mode"] = "WRITE", "Overwrite"
	case op == logtables.Compact:
		name = "OPTIMIZE"
	}
	return &action{CommitInfo: map[string]any{
		"timestamp": now, "operation": name, "operationParameters": parameters, "engineInfo": engineName, "txnId": uuid.New().String(),
	}}
}

// tableActions returns the protocol and the metadata of a version, as far as they are new, and its replica.
func (l *tableLog) tableActions(next *logtables.Version, lists fileLists, now int64) (actions []*action) {
	p, m := l.protocol, metadata{
		ID:               uuid.New().String(),
		Format:           fileFormat{"parquet", map[string]string{}},
		PartitionColumns: []string{},
		CreatedTime:      now,
		Configuration:    l.properties,
	}
	if l.commits == 0 {
		p = &protocol{Reader: 1, Writer: 2}
	} else {
		m = *l.metadata
	}

	if !next.Columns.Equal(l.version.Columns) {
		m.Schema = formatSchema(next.Columns, m.Schema)
	}
	properties := map[string]string{}
	maps.Copy(properties, m.Configuration)
	if m.Configuration = properties; !slices.Equal(next.Key, l.version.Key) {
		properties[keyProperty] = textOf(next.Key)
	}
	widenSkipping(properties, next.Columns, next.SortedBy)

	switch {
	case next.Replica == nil:
	case slices.Contains(p.WriterFeatures, domainsFeature):
		delete(properties, replicaProperty)
		text := textOf(stateOf(*next.Replica, lists))
		actions = append(actions, &action{Domain: &domain{Name: replicaProperty, Configuration: text}})
	default:
		properties[replicaProperty] = textOf(stateOf(*next.Replica, lists))
	}

	if next.Columns.Contains(func(f iceberg.NestedField) bool { return f.Type == types.Timestamp }) {
		p = p.with(timestampsFeature)
	}
	if m.isTrue(vectorsProperty) {
		p = p.with(vectorsFeature)
	}

	if p != l.protocol {
		actions = append(actions, &action{Protocol: p})
	}
	if !reflect.DeepEqual(&m, l.metadata) {
		actions = append(actions, &action{Metadata: &m})
	}
	return actions
}

// textOf returns the JSON of a value that always has one.
func textOf(value any) string {
	text, _ := json.Marshal(value)
	return string(text)
}

// fileActions returns what removes and adds the files of a version. It adds their deletion vectors to a file.
func (l *tableLog) fileActions(next *logtables.Version, op logtables.Operation, now int64, vectors *vectorFile) ([]*action, error) {
	var actions []*action
	changesData, none, removed := op != logtables.Compact, map[string]string{}, map[string]*add{}
	for _, a := range l.files {
		if next.Files[a.file.Path] == a.file {
			continue
		}
		if changesData && l.metadata.isTrue(appendOnlyProperty) {
			return nil, fmt.Errorf("rows of %s must be changed, but it has %s=true. Unset that", l.folder.URL(), appendOnlyProperty)
		}

		removed[a.file.Path] = a
		actions = append(actions, &action{Remove: &remove{
			Path: a.Path, Time: now, DataChange: changesData, HasMetadata: true, PartitionValues: none, Size: a.Size, Vector: a.Vector,
		}})
	}

	for _, path := range slices.Sorted(maps.Keys(next.Files)) {
		f := next.Files[path]
		if l.version.Files[path] == f {
			continue
		}

		a := &add{Path: path, PartitionValues: none, Size: f.Size, ModificationTime: now, Stats: f.Stats}
		a.Tags = map[string]string{rowBytesTag: strconv.FormatInt(f.RowBytes, 10)}
		if f.Order != "" {
			a.Tags[orderTag] = f.Order
		}
		if earlier := removed[path]; earlier != nil {
			*a = *earlier
		}
		if a.DataChange, a.file = changesData, f; f.Deleted != nil {
			a.Vector, a.Stats = vectors.add(f.Deleted), withWideBounds(a.Stats)
		}
		actions = append(actions, &action{Add: a})
	}
	return actions, nil
}
