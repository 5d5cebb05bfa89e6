package lakeproxy

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/linkedin/goavro/v2"
)

// icebergTables follows Iceberg tables. A writer stores manifests and their list before the metadata file. So when
// a metadata file arrives, everything that it refers to has been read.
type icebergTables struct {
	column string
	avro   avroReader

	manifests map[string]manifest // by URL
	lists     map[string][]string // the URLs of the manifests in each list that is not committed yet
	snapshots map[string]Commit   // by the URL of their manifest list
	unhinted  map[string][]folderVersion
}

// manifest sums up the files of a manifest that are not deleted.
type manifest struct {
	highest int64
	files   map[string]int // by partition
}

// folderVersion is a commit in a folder catalog. Readers see it once the hint has its number.
type folderVersion struct {
	number int
	commit Commit
}

var folderVersionName = regexp.MustCompile(`/v([0-9]+)(\.gz)?\.metadata\.json$`)

func newIcebergTables(column string) *icebergTables {
	return &icebergTables{
		column:    column,
		avro:      avroReader{codecs: map[string]*goavro.Codec{}},
		manifests: map[string]manifest{},
		lists:     map[string][]string{},
		snapshots: map[string]Commit{},
		unhinted:  map[string][]folderVersion{},
	}
}

func urlOf(objectPath string) string { return "s3:/" + objectPath }

// readAvro reads a manifest or a manifest list.
func (t *icebergTables) readAvro(name string, file []byte) error {
	header, records, err := t.avro.read(file)
	if err != nil {
		return err
	}
	if strings.Contains(header["avro.schema"], `"manifest_path"`) {
		t.readList(name, records)
		return nil
	}
	return t.readManifest(name, header["schema"], records)
}

func (t *icebergTables) readManifest(name, tableSchema string, entries []avroRecord) error {
	const deletedStatus, dataContent = int32(2), int32(0)

	fieldID, err := t.findColumn(tableSchema)
	if err != nil {
		return err
	}

	m := manifest{files: map[string]int{}}
	for _, entry := range entries {
		if entry["status"] == deletedStatus {
			continue
		}
		file, _ := entry["data_file"].(avroRecord)
		m.files[fmt.Sprint(file["partition"])]++
		if file["content"] == dataContent {
			m.highest = max(m.highest, upperBound(file, fieldID))
		}
	}
	t.manifests[urlOf(name)] = m
	return nil
}

// findColumn returns the field id of the watched column, or -1.
func (t *icebergTables) findColumn(tableSchema string) (int32, error) {
	var schema struct {
		Fields []struct {
			ID   int32
			Name string
		}
	}
	if err := json.Unmarshal([]byte(tableSchema), &schema); err != nil {
		return 0, fmt.Errorf("parsing the table's schema: %w", err)
	}

	for _, field := range schema.Fields {
		if field.Name == t.column {
			return field.ID, nil
		}
	}
	return -1, nil
}

func upperBound(file avroRecord, fieldID int32) int64 {
	bounds, _ := optional(file["upper_bounds"]).([]any)
	for _, item := range bounds {
		bound, _ := item.(avroRecord)
		if value, _ := bound["value"].([]byte); bound["key"] == fieldID && len(value) == 4 {
			return int64(int32(binary.LittleEndian.Uint32(value)))
		}
	}
	return 0
}

func (t *icebergTables) readList(name string, entries []avroRecord) {
	locations := make([]string, len(entries))
	for i, entry := range entries {
		locations[i], _ = entry["manifest_path"].(string)
	}
	t.lists[urlOf(name)] = locations
}

// sumUp describes the snapshot that has a manifest list.
func (t *icebergTables) sumUp(list string) (Commit, error) {
	snapshot, isKnown := t.snapshots[list]
	if isKnown || list == "" {
		return snapshot, nil
	}
	locations, isKnown := t.lists[list]
	if !isKnown {
		return snapshot, fmt.Errorf("the manifest list %s has not passed the proxy", list)
	}

	files := map[string]int{}
	for _, location := range locations {
		m, isKnown := t.manifests[location]
		if !isKnown {
			return snapshot, fmt.Errorf("the manifest %s has not passed the proxy", location)
		}

		snapshot.Highest = max(snapshot.Highest, m.highest)
		for partition, count := range m.files {
			files[partition] += count
			snapshot.Files += count
			snapshot.MostFiles = max(snapshot.MostFiles, files[partition])
		}
	}

	t.snapshots[list] = snapshot
	delete(t.lists, list)
	return snapshot, nil
}

func (t *icebergTables) readMetadata(name string, file []byte) ([]Commit, error) {
	current, err := currentSnapshot(file)
	if err != nil {
		return nil, err
	}
	commit, err := t.sumUp(current.List)
	if err != nil {
		return nil, err
	}
	folder := path.Dir(name)
	commit.Table, commit.Snapshot = path.Base(path.Dir(folder)), current.ID

	match := folderVersionName.FindStringSubmatch(name)
	if match == nil {
		return []Commit{commit}, nil
	}
	number, err := strconv.Atoi(match[1])
	t.unhinted[folder] = append(t.unhinted[folder], folderVersion{number, commit})
	return nil, err
}

type snapshotEntry struct {
	ID   int64  `json:"snapshot-id"`
	List string `json:"manifest-list"`
}

// currentSnapshot returns the zero value for a table without a snapshot.
func currentSnapshot(file []byte) (none snapshotEntry, err error) {
	var in io.Reader = bytes.NewReader(file)
	if bytes.HasPrefix(file, []byte("\x1f\x8b")) {
		if in, err = gzip.NewReader(in); err != nil {
			return none, err
		}
	}

	var metadata struct {
		Current   int64 `json:"current-snapshot-id"`
		Snapshots []snapshotEntry
	}
	if err := json.NewDecoder(in).Decode(&metadata); err != nil {
		return none, err
	}

	for _, snapshot := range metadata.Snapshots {
		if snapshot.ID == metadata.Current {
			return snapshot, nil
		}
	}
	return none, nil
}

func (t *icebergTables) readHint(name string, file []byte) (commits []Commit, _ error) {
	number, err := strconv.Atoi(strings.TrimSpace(string(file)))
	if err != nil {
		return nil, err
	}

	folder := path.Dir(name)
	var later []folderVersion
	for _, v := range t.unhinted[folder] {
		if v.number <= number {
			commits = append(commits, v.commit)
		} else {
			later = append(later, v)
		}
	}
	t.unhinted[folder] = later
	return commits, nil
}
