package rest

import (
	"crypto/rand"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

// createAccessKey gives a user a new access key for RocketMQ clients. Only this response ever has its secret.
func (h accessHandlers) createAccessKey(c *gin.Context) (response, error) {
	key := api.AccessKey{AccessKey: pathParam(c, "user"), Secret: rand.Text()}
	if h.sealAccessKey == nil { // its key for secrets may not be the broker's
		return response{}, api.Errorf(http.StatusConflict, "this node has no broker: ask the one that has it")
	}
	if strings.ContainsFunc(key.AccessKey, func(r rune) bool { return r <= ' ' || r > '~' || r == '/' || r == ',' }) {
		return response{}, api.Errorf(http.StatusBadRequest,
			"RocketMQ clients can't send the name %.300q: it must be ASCII without spaces, slashes and commas", key.AccessKey)
	}

	err := h.changeAccess(c, func(changes *access.Changes) (err error) {
		user, exists := changes.User(key.AccessKey)
		if !exists {
			return noSuchUser(user.Name)
		}
		if user.AccessKey, err = h.sealAccessKey(user.Name, key.Secret); err != nil {
			return err
		}
		return changes.PutUser(user)
	})
	c.Header("Cache-Control", "no-store")
	return response{status: http.StatusCreated, body: key}, err
}

func (h accessHandlers) deleteAccessKey(c *gin.Context) (response, error) {
	err := h.changeAccess(c, func(changes *access.Changes) error {
		user, exists := changes.User(pathParam(c, "user"))
		if !exists {
			return noSuchUser(user.Name)
		}
		if user.AccessKey == "" {
			return api.Errorf(http.StatusNotFound, "the user %.300q has no access key", user.Name)
		}
		user.AccessKey = ""
		return changes.PutUser(user)
	})
	return response{status: http.StatusNoContent}, err
}
