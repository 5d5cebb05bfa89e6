package api

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

// TopicSummary is an item in the answer to GET /api/v1/topics.
type TopicSummary struct {
	Name       string `json:"name"`
	IsInternal bool   `json:"internal,omitempty"` // its records are not shown, and it can't be changed here
	Partitions int    `json:"partitions"`
	Offsets    int64  `json:"offsets"` // between start and end; transactions and compaction leave some without a record
}

// TopicDetails is the answer to GET /api/v1/topics/{topic}.
type TopicDetails struct {
	TopicSummary
	Ranges     []PartitionRange `json:"ranges"` // of the first 1,000 partitions
	Settings   []TopicSetting   `json:"settings"`
	Connectors []string         `json:"connectors"` // that have used it

	Producers []Producer `json:"producers,omitzero"` // nil unless the node runs the bundled broker
}

// Producer has the recent rate, errors and latency of a client that writes to a topic.
type Producer = producers.Producer

// PartitionRange is a range of offsets in a partition. End is exclusive.
type PartitionRange struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"start"`
	End       int64 `json:"end"`
}

// TopicSetting is a setting of a topic.
type TopicSetting struct {
	Name      string `json:"name"`
	Value     string `json:"value"`
	IsDefault bool   `json:"default"`
}

// TopicChange is the body of POST /api/v1/topics/{topic}, which creates a topic, and of PATCH.
type TopicChange struct {
	Partitions int32              `json:"partitions,omitempty"` // 0: the default, or as many as it has
	Settings   map[string]*string `json:"settings,omitempty"`   // null: the default
}

// Search is the body of POST /api/v1/topics/{topic}/search.
type Search struct {
	From      string `json:"from,omitempty"` // Latest, which is the default and goes back; Earliest, an offset or a time
	Partition *int32 `json:"partition,omitempty"`
	Text      string `json:"text,omitempty"`  // that the key, the value or a header contains, in any case
	Limit     int    `json:"limit,omitempty"` // 0: 50. With 1, long values are not cut
	Cursor    string `json:"cursor,omitempty"`
}

// SearchResult is what one step of a search has found. It may have no records although later steps have some.
type SearchResult struct {
	Records []Record `json:"records"`
	Scanned int64    `json:"scanned"`          // offsets, in this step
	Left    int64    `json:"left"`             // offsets
	Cursor  string   `json:"cursor,omitempty"` // for the next step; "": all was scanned
}

// Record is a record whose parts are texts of JSON, whichever converter has written them.
type Record struct {
	Partition int32          `json:"partition"`
	Offset    int64          `json:"offset"`
	Time      time.Time      `json:"time"`
	Key       string         `json:"key"`
	Value     string         `json:"value"`
	Headers   []RecordHeader `json:"headers"`
	Bytes     int            `json:"bytes"`         // of the key and the value as they are stored
	IsCut     bool           `json:"cut,omitempty"` // a text is only a beginning, or headers are missing
}

// GroupSummary is an item in the answer to GET /api/v1/groups.
type GroupSummary struct {
	Name     string `json:"name"`
	IsShared bool   `json:"share,omitempty"` // it is a share group
	State    string `json:"state"`
	Members  int    `json:"members"`
	Lag      int64  `json:"lag"`
}

// GroupDetails is the answer to GET /api/v1/groups/{group}. It has only the topics that the caller may see.
type GroupDetails struct {
	GroupSummary
	Partitions []GroupPartition `json:"partitions"`
}

// GroupPartition says how far a group has read a partition. Numbers that are not known are -1.
type GroupPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"`
	End       int64  `json:"end"`
	Lag       int64  `json:"lag"`
	Client    string `json:"client,omitempty"`
}

// GroupReset is the body of PATCH /api/v1/groups/{group}/offsets.
type GroupReset struct {
	To       string `json:"to"` // Earliest, Latest or a time in RFC 3339
	IsDryRun bool   `json:"dry_run,omitempty"`
}

// OffsetMove is what a GroupReset does in one partition.
type OffsetMove struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Old       int64  `json:"old"`
	New       int64  `json:"new"`
}

// Search does one step of a search in the records of a topic.
func (c *Client) Search(ctx context.Context, topic string, search Search) (SearchResult, error) {
	return call[SearchResult](ctx, c, http.MethodPost, "/api/v1/topics/"+url.PathEscape(topic)+"/search", search)
}
