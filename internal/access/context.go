package access

import "context"

type contextKey struct{}

// NewContext returns a context for work that a session has asked for.
func NewContext(ctx context.Context, s *Session) context.Context {
	return context.WithValue(ctx, contextKey{}, s)
}

// FromContext returns the session that has asked for some work, or nil if the server does it by itself.
func FromContext(ctx context.Context) *Session {
	s, _ := ctx.Value(contextKey{}).(*Session)
	return s
}
