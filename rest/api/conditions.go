package api

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// ConditionGroup is one entry of [StateInfo.Conditions]: all conditions of a connector with the same code and severity.
type ConditionGroup struct {
	Code     string `json:"code"`
	Severity string `json:"severity"` // info, warning, data-loss or error
	Message  string `json:"message"`  // that of the first condition

	Subjects []ConditionSubject `json:"subjects,omitempty"` // none: it concerns whole tasks, or the connector
	Count    int64              `json:"count,omitempty"`    // of the values or records that are affected, if they are counted

	// Tasks are those that report it now. There are none if it is only stored, or follows from the configuration.
	Tasks []int `json:"tasks,omitempty"`

	// StoredAt is when it was last stored (RFC 3339). Such a condition stays until it is acknowledged or fixed.
	StoredAt string `json:"stored_at,omitempty"`

	Remedy *Remedy `json:"remedy,omitempty"` // only if the connector is capable of it

	// Connector is set in the status of a pipeline if a second connector of the source or the target has the conditions.
	Connector string `json:"connector,omitempty"`
}

// MessageAbout returns the message about one of the group's subjects.
func (g ConditionGroup) MessageAbout(subject ConditionSubject) string {
	return cmp.Or(subject.Message, g.Message)
}

// Messages returns the different messages of the group's conditions.
func (g ConditionGroup) Messages() []string {
	messages := []string{g.Message}
	for _, subject := range g.Subjects {
		if message := g.MessageAbout(subject); !slices.Contains(messages, message) {
			messages = append(messages, message)
		}
	}
	return messages
}

// ConditionSubject is something that a condition concerns.
type ConditionSubject struct {
	Topic   string `json:"topic,omitempty"`
	Table   string `json:"table,omitempty"`
	Column  string `json:"column,omitempty"`
	Setting string `json:"setting,omitempty"`

	Message string `json:"message,omitempty"` // unless it is that of the group
	Count   int64  `json:"count,omitempty"`
}

// String returns the subject in words, such as "table orders, column price".
func (s ConditionSubject) String() string {
	var parts []string
	for _, part := range [][2]string{{"topic", s.Topic}, {"table", s.Table}, {"column", s.Column}, {"setting", s.Setting}} {
		if part[1] != "" {
			parts = append(parts, part[0]+" "+part[1])
		}
	}
	return strings.Join(parts, ", ")
}

// The actions of a [Remedy].
const (
	RemedyRebuild             = "rebuild"
	RemedyRebuildFromSnapshot = "rebuild-from-snapshot"
	RemedyResync              = "resync"
	RemedyConfigure           = "configure"
	RemedyRunStatement        = "run-statement" // a user has to do that
)

// Remedy is what ends the conditions of a group.
type Remedy struct {
	Action  string `json:"action"`
	Command string `json:"command,omitempty"` // that carries it out

	Settings   map[string]string `json:"settings,omitempty"`   // to be configured
	Statements []string          `json:"statements,omitempty"` // to be run in the other system
	Resync     *ResyncRequest    `json:"resync,omitempty"`
}

// ResyncRequest is the body of POST /api/v1/connectors/{name}/resync. It has either tables or topics.
type ResyncRequest struct {
	Tables []string `json:"tables,omitempty"` // of a source; names, and no regular expressions
	Topics []string `json:"topics,omitempty"` // of a sink, whose source sends their tables again

	// Replace makes the source send a truncation before the rows of each table, so that sinks also lose the rows that are gone.
	// Without tables and topics it means all tables of a source.
	Replace bool `json:"replace,omitempty"`
}

// ResyncInfo is the answer to it.
type ResyncInfo struct {
	Source string `json:"source"` // the connector that has got a signal
	Signal string `json:"signal"` // its id
}

// Capabilities are what a connector can do with its present configuration.
type Capabilities struct {
	CanRebuild    bool `json:"can_rebuild"`
	CanResync     bool `json:"can_resync"` // it is a source that takes signals
	AppendsOnly   bool `json:"appends_only"`
	NeedsOrder    bool `json:"needs_order"`
	StoresOffsets bool `json:"stores_offsets"`

	Changes *ChangeStream `json:"changes,omitempty"` // of a source of database changes
}

// ChangeStream describes the topics of a source of database changes.
type ChangeStream struct {
	TopicPrefix        string `json:"topic_prefix"`
	HistoryTopic       string `json:"history_topic,omitempty"`
	SendsRows          bool   `json:"sends_rows"` // and not documents
	NamesTopicsByTable bool   `json:"names_topics_by_table"`
}

// AcknowledgeConditions removes the conditions with a code from a connector's status.
func (c *Client) AcknowledgeConditions(ctx context.Context, name, code string) error {
	return c.do(ctx, http.MethodDelete, "/api/v1"+connectorPath(name)+"/conditions/"+url.PathEscape(code), nil, nil)
}

// Resync has a source send tables again. It does not wait for that.
func (c *Client) Resync(ctx context.Context, name string, request ResyncRequest) (ResyncInfo, error) {
	return call[ResyncInfo](ctx, c, http.MethodPost, "/api/v1"+connectorPath(name)+"/resync", request)
}
