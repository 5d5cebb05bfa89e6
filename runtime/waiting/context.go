package waiting

import "context"

type contextKey struct{}

// NewContext returns a context through which the code that a task calls can note its waits.
func NewContext(ctx context.Context, reasons *Reasons) context.Context {
	return context.WithValue(ctx, contextKey{}, reasons)
}

// Begin is [Reasons.Begin] for the task to which ctx belongs. Without one it does nothing.
func Begin(ctx context.Context, what string) (end func()) {
	if reasons, isOfTask := ctx.Value(contextKey{}).(*Reasons); isOfTask {
		return reasons.Begin(what)
	}
	return func() {}
}
