package api

import (
	"context"
	"net/http"
)

// AccessKey is the response to POST /api/v1/access/users/{user}/access-key: the credentials of a RocketMQ client.
type AccessKey struct {
	AccessKey string `json:"access_key"` // the name of the user
	Secret    string `json:"secret"`
}

// CreateAccessKey gives a user an access key, in place of the one that it has. The secret can't be read again.
func (c *Client) CreateAccessKey(ctx context.Context, user string) (AccessKey, error) {
	return call[AccessKey](ctx, c, http.MethodPost, userPath(user)+"/access-key", nil)
}

// DeleteAccessKey deletes the access key of a user.
func (c *Client) DeleteAccessKey(ctx context.Context, user string) error {
	return c.do(ctx, http.MethodDelete, userPath(user)+"/access-key", nil, nil)
}
