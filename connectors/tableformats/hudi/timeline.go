package hudi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

const (
	propertiesName = "hoodie.properties"
	partitionName  = ".hoodie_partition_metadata"

	commitAction, replaceAction = "commit", "replacecommit"
)

// commit is what an entry changes for readers.
type commit struct {
	Action    string            `json:"action"`
	Operation string            `json:"operation"`
	Added     map[string]string `json:"added,omitempty"` // the paths at which files were written, by their names
	Removed   []string          `json:"removed,omitempty"`
}

// newCommit returns the commit that leads from some files to others, and those with the paths that they have once it is published.
func newCommit(before, after map[string]*logtables.File, instant string, op logtables.Operation) (*commit, map[string]*logtables.File) {
	c, files := &commit{Action: commitAction, Operation: "UPSERT", Added: map[string]string{}}, map[string]*logtables.File{}
	for written, f := range after {
		if before[written] == nil {
			name := baseFileAt(written)
			name.instant = instant
			f = new(*f)
			f.Path, c.Added[name.String()] = name.String(), written
		}
		files[f.Path] = f
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if files[name] == nil {
			c.Removed = append(c.Removed, name)
		}
	}

	switch {
	case len(c.replacedGroups()) == 0:
	case op == logtables.Compact:
		c.Action, c.Operation = replaceAction, "CLUSTER"
	case op == logtables.Overwrite:
		c.Action, c.Operation = replaceAction, "INSERT_OVERWRITE_TABLE"
	default: // all rows of a file are deleted
		c.Action = replaceAction
	}
	return c, files
}

// replacedGroups returns the file groups that end with the commit.
func (c *commit) replacedGroups() (groups []string) {
	goesOn := map[string]bool{}
	for name := range c.Added {
		goesOn[baseFileAt(name).group] = true
	}
	for _, name := range c.Removed {
		if group := baseFileAt(name).group; !goesOn[group] {
			groups = append(groups, group)
		}
	}
	return groups
}

// publish shows the last entry to readers.
func (l *tableLog) publish(ctx context.Context) error {
	err := l.writeInstant(ctx)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = cmp.Or(l.undoIfDropped(ctx), err)
	}
	if l.isPublished = err == nil; err != nil {
		return fmt.Errorf("publishing instant %s of %s: %w", l.last.Instant, l.folder.URL(), err)
	}
	return nil
}

// undoIfDropped removes what was published after a drop of the table. It would pass for the work of another program.
func (l *tableLog) undoIfDropped(ctx context.Context) error {
	if hasLast, err := l.hasLast(ctx); err != nil || hasLast {
		return err
	}
	if entries, err := l.listLog(ctx, ""); err != nil || len(entries) > 0 { // it has only expired
		return err
	}

	err := filestore.RemoveFiles(ctx, l.folder, timelineFolder, func(e filestore.Entry) bool {
		return strings.HasPrefix(e.Name, l.last.Instant+".") || e.Name == propertiesName
	})
	if err == nil {
		err = filestore.RemoveEach(ctx, l.folder, append(slices.Collect(maps.Keys(l.last.Commit.Added)), partitionName))
	}
	return cmp.Or(err, connectapi.Retry(errors.New("somebody has dropped the table"), 0))
}

func (l *tableLog) writeInstant(ctx context.Context) error {
	e, c := l.last, l.last.Commit
	if err := l.writeProperties(ctx); err != nil {
		return err
	}

	prefix := path.Join(timelineFolder, e.Instant)
	inflight := strings.TrimPrefix("."+c.Action+".inflight", "."+commitAction) // that of a commit does not name its action
	err := filestore.ForEach([]string{"." + c.Action + ".requested", inflight}, func(suffix string) error {
		return filestore.Write(ctx, l.folder, prefix+suffix, nil)
	})
	if err != nil {
		return err
	}
	err = filestore.ForEach(slices.Collect(maps.Keys(c.Added)), func(name string) error {
		return l.folder.Move(ctx, c.Added[name], name)
	})
	if err != nil {
		return err
	}

	text, err := json.Marshal(l.commitMetadata())
	if err != nil {
		return err
	}
	return filestore.Write(ctx, l.folder, prefix+"."+c.Action, text)
}

// commitMetadata returns the contents of the last entry's completed instant.
func (l *tableLog) commitMetadata() object {
	e, c := l.last, l.last.Commit
	earlier := map[string]string{} // instants, by file group
	for _, name := range c.Removed {
		earlier[baseFileAt(name).group] = baseFileAt(name).instant
	}

	statsByPartition := map[string][]object{}
	for _, name := range slices.Sorted(maps.Keys(c.Added)) {
		f, group := e.Contents.Files[name], baseFileAt(name).group
		statsByPartition[""] = append(statsByPartition[""], object{
			"fileId": group, "path": name, "partitionPath": "", "prevCommit": cmp.Or(earlier[group], "null"),
			"numWrites": f.Rows, "totalWriteBytes": f.Size, "fileSizeInBytes": f.Size,
		})
	}

	metadata := object{
		"partitionToWriteStats": statsByPartition,
		"compacted":             false,
		"extraMetadata":         object{"schema": avroSchema(l.name, e.Contents.Columns)},
		"operationType":         c.Operation,
	}
	if c.Action == replaceAction {
		metadata["partitionToReplaceFileIds"] = object{"": c.replacedGroups()}
	}
	return metadata
}

// writeProperties writes the files that make the folder a table, unless they are as they should be.
func (l *tableLog) writeProperties(ctx context.Context) error {
	name := avroName(l.name)
	text := fmt.Appendf(nil, `hoodie.table.name=%s
hoodie.table.checksum=%d
hoodie.table.type=COPY_ON_WRITE
hoodie.table.version=6
hoodie.table.base.file.format=PARQUET
hoodie.table.timeline.timezone=UTC
hoodie.table.keygenerator.class=org.apache.hudi.keygen.NonpartitionedKeyGenerator
hoodie.timeline.layout.version=1
hoodie.archivelog.folder=archived
hoodie.populate.meta.fields=true
hoodie.datasource.write.drop.partition.columns=false
`, name, crc32.ChecksumIEEE([]byte("."+name))) // the name of the database comes before the dot
	if key := l.last.Contents.Key; len(key) > 0 {
		text = fmt.Appendf(text, "hoodie.table.recordkey.fields=%s\n", strings.Join(key, ","))
	}

	if bytes.Equal(text, l.properties) {
		return nil
	}

	location := path.Join(timelineFolder, propertiesName)
	stored, err := l.folder.Read(ctx, location)
	if errors.Is(err, fs.ErrNotExist) {
		err = filestore.Write(ctx, l.folder, partitionName, fmt.Appendf(nil, "commitTime=%s\npartitionDepth=0\n", l.last.Instant))
	}
	if err == nil && !bytes.Equal(stored, text) {
		err = filestore.Write(ctx, l.folder, location, text)
	}
	if err == nil {
		l.properties = text
	}
	return err
}
