package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// GroupLetters is the answer to GET /api/v1/groups/{group}/dlq: dead letters of a share group.
type GroupLetters struct {
	Items []GroupLetter `json:"items"`
	Next  string        `json:"next,omitempty"` // the cursor of the next page
}

// GroupLetter is a message that a share group has given up. Its record is still in its topic.
type GroupLetter struct {
	ID         string    `json:"id"` // topic:partition:offset
	Topic      string    `json:"topic"`
	Partition  int32     `json:"partition"`
	Offset     int64     `json:"offset"`
	Time       time.Time `json:"time"` // when it was given up
	Deliveries int       `json:"deliveries"`
	Reason     string    `json:"reason"` // how the last delivery ended
}

// LetterAction is what can be done with the dead letters of a share group.
type LetterAction string

// The actions. Each is the last part of the path of its call.
const (
	Replay  LetterAction = "replay"
	Discard LetterAction = "discard"
)

// GroupLetterIDs is the body of the calls for a LetterAction.
type GroupLetterIDs struct {
	IDs []string `json:"ids"`
}

// GroupLetters returns a page of a share group's dead letters. The cursor is an id, or empty for the first page.
func (c *Client) GroupLetters(ctx context.Context, group, cursor string, limit int) (GroupLetters, error) {
	query := encodeUnlessEmpty(map[string]string{"limit": strconv.Itoa(limit), "cursor": cursor})
	return call[GroupLetters](ctx, c, http.MethodGet, groupQueuePath(group)+"?"+query, nil)
}

// ChangeGroupLetters replays or discards dead letters of a share group.
func (c *Client) ChangeGroupLetters(
	ctx context.Context, group string, action LetterAction, ids []string, isDryRun bool,
) (ReplayResult, error) {
	path := groupQueuePath(group) + "/" + string(action) + "?dry_run=" + strconv.FormatBool(isDryRun)
	return call[ReplayResult](ctx, c, http.MethodPost, path, GroupLetterIDs{ids})
}

func groupQueuePath(group string) string { return "/api/v1/groups/" + url.PathEscape(group) + "/dlq" }
