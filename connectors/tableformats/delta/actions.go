package delta

import (
	"fmt"
	"net/url"
	"path/filepath"

	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

// action is a line of a commit, or a row of a checkpoint. One of its fields is set, unless it is of a kind that the sink ignores.
type action struct {
	CommitInfo  map[string]any `json:"commitInfo,omitempty"`
	Protocol    *protocol      `json:"protocol,omitempty"`
	Metadata    *metadata      `json:"metaData,omitempty"`
	Transaction *transaction   `json:"txn,omitempty"`
	Domain      *domain        `json:"domainMetadata,omitempty"`
	Add         *add           `json:"add,omitempty"`
	Remove      *remove        `json:"remove,omitempty"`
}

type metadata struct {
	ID               string            `json:"id"`
	Name             string            `json:"name,omitempty"`
	Description      string            `json:"description,omitempty"`
	Format           fileFormat        `json:"format"`
	Schema           string            `json:"schemaString"`
	PartitionColumns []string          `json:"partitionColumns"`
	CreatedTime      int64             `json:"createdTime,omitempty"`
	Configuration    map[string]string `json:"configuration"`
}

type fileFormat struct {
	Provider string            `json:"provider"`
	Options  map[string]string `json:"options"`
}

// transaction is the progress of another writer, which checkpoints must keep.
type transaction struct {
	AppID       string `json:"appId"`
	Version     int64  `json:"version"`
	LastUpdated int64  `json:"lastUpdated,omitempty"`
}

// domain is metadata that a commit can change without making the concurrent commits of other writers fail.
type domain struct {
	Name          string `json:"domain"`
	Configuration string `json:"configuration"`
	IsRemoved     bool   `json:"removed"`
}

type add struct {
	Path             string            `json:"path"`
	PartitionValues  map[string]string `json:"partitionValues"`
	Size             int64             `json:"size"`
	ModificationTime int64             `json:"modificationTime"`
	DataChange       bool              `json:"dataChange"`
	Stats            string            `json:"stats,omitempty"`
	Tags             map[string]string `json:"tags,omitempty"`
	Vector           *vector           `json:"deletionVector,omitempty"`

	file *logtables.File // nil until its vector is read
}

type remove struct {
	Path            string            `json:"path"`
	Time            int64             `json:"deletionTimestamp"`
	DataChange      bool              `json:"dataChange"`
	HasMetadata     bool              `json:"extendedFileMetadata"`
	PartitionValues map[string]string `json:"partitionValues"`
	Size            int64             `json:"size"`
	Stats           string            `json:"stats,omitempty"` // only other writers set it
	Vector          *vector           `json:"deletionVector,omitempty"`
}

// fileID identifies a logical file, which in Delta Lake is a data file together with its deletion vector.
type fileID struct {
	path   string
	vector vector
}

func idOf(path string, v *vector) fileID {
	if v == nil {
		return fileID{path: path}
	}
	return fileID{path, vector{Storage: v.Storage, Location: v.Location, Offset: v.Offset}}
}

// localPath returns the path in the table's folder for a URI in the log.
func localPath(uri string) (string, error) {
	parsed, err := url.Parse(uri)
	if err != nil || parsed.Scheme != "" || !filepath.IsLocal(parsed.Path) {
		return "", unsupported(fmt.Sprintf("the file %s outside its folder, as a shallow clone does", uri))
	}
	return parsed.Path, nil
}
