package rest

import (
	"errors"
	"net/http"

	"github.com/gin-gonic/gin"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

// groupLetterHandlers serve the dead letters of share groups.
type groupLetterHandlers struct {
	shareGroups *sharegroup.Coordinator
}

// route adds the calls for the dead letters of share groups. Kafka's protocol has no requests for them.
func (h groupLetterHandlers) route(engine *gin.Engine) {
	group := engine.Group("/api/v1/groups/:group/dlq", h.requireShareGroups)
	group.GET("", respond(h.listGroupLetters))
	group.POST("/replay", respond(h.changeGroupLetters(sharegroup.Replay, "replayed")))
	group.POST("/discard", respond(h.changeGroupLetters(sharegroup.Discard, "discarded")))
}

func (h groupLetterHandlers) requireShareGroups(c *gin.Context) {
	if h.shareGroups == nil {
		abort(c, api.Errorf(http.StatusNotFound,
			"Only the bundled broker keeps dead letters of share groups, and this node has none: ask the server that runs it"))
	}
}

// mayChangeGroupLetters needs the rights that a member needs to acknowledge the messages.
func mayChangeGroupLetters(g *guardedCall) error {
	if err := onNamed(access.Read, access.Group)(g); err != nil {
		return err
	}

	messages, err := parseMessageIDs(g.c)
	g.rewind()
	for _, m := range messages {
		if err == nil {
			err = g.require(access.Read, access.Topic, m.Topic)
		}
	}
	return err
}

func (h groupLetterHandlers) listGroupLetters(c *gin.Context) (response, error) {
	limit, err := parseLetterLimit(c)
	if err != nil {
		return response{}, err
	}
	var from sharegroup.MessageID
	if cursor, isGiven := c.GetQuery("cursor"); isGiven {
		if from, err = sharegroup.ParseMessageID(cursor); err != nil {
			return response{}, api.Errorf(http.StatusBadRequest, "%v", err)
		}
	}

	isVisible := func(topic string) bool { return sessionOf(c).IsAllowed(access.Describe, access.Topic, topic) }
	letters, err := h.shareGroups.DeadLetters(pathParam(c, "group"), from, limit+1, isVisible)
	page := api.GroupLetters{Items: []api.GroupLetter{}}
	if len(letters) > limit {
		letters, page.Next = letters[:limit], letters[limit].String()
	}
	for _, letter := range letters {
		page.Items = append(page.Items, api.GroupLetter{
			ID:         letter.String(),
			Topic:      letter.Topic,
			Partition:  letter.Partition,
			Offset:     letter.Offset,
			Time:       letter.Time.UTC(),
			Deliveries: int(letter.Deliveries),
			Reason:     letter.Reason.String(),
		})
	}
	return success(page), explainGroupError(c, err)
}

// changeGroupLetters returns the handler for an action. done is the result of a dead letter for which it succeeds.
func (h groupLetterHandlers) changeGroupLetters(action sharegroup.LetterAction, done string) func(*gin.Context) (response, error) {
	return func(c *gin.Context) (response, error) {
		if err := checkQuery(c, "dry_run"); err != nil {
			return response{}, err
		}
		isDryRun, err := boolQuery(c, "dry_run")
		if err != nil {
			return response{}, err
		}
		messages, err := parseMessageIDs(c)
		if err != nil {
			return response{}, err
		}

		refusals, err := h.shareGroups.RemoveDeadLetters(pathParam(c, "group"),
			sharegroup.Removal{Messages: messages, Action: action, IsDryRun: isDryRun})
		var result api.ReplayResult
		for i, refusal := range refusals {
			outcome := api.ReplayOutcome{ID: messages[i].String(), Topic: messages[i].Topic, Result: done}
			if refusal != nil {
				outcome.Result, outcome.Error = "failed", refusal.Error()
			} else if isDryRun {
				outcome.Result = "would be " + done
			}
			result.Items = append(result.Items, outcome)
		}
		return success(result), explainGroupError(c, err)
	}
}

func parseMessageIDs(c *gin.Context) (messages []sharegroup.MessageID, err error) {
	var body api.GroupLetterIDs
	if err := decodeBody(c, &body); err != nil {
		return nil, err
	}
	if err := checkLetterCount(body.IDs); err != nil {
		return nil, err
	}

	for _, text := range body.IDs {
		m, err := sharegroup.ParseMessageID(text)
		if err != nil {
			return nil, api.Errorf(http.StatusBadRequest, "%v", err)
		}
		messages = append(messages, m)
	}
	return messages, nil
}

func explainGroupError(c *gin.Context, err error) error {
	if errors.Is(err, kerr.GroupIDNotFound) {
		return api.Errorf(http.StatusNotFound, "There is no share group %.250s", pathParam(c, "group"))
	}
	return err
}
