package host

import "sync"

// credit is how many bytes of rows the plugin allows this side to send. The last batch may take more than there is.
type credit struct {
	mu      sync.Mutex
	bytes   int
	granted chan struct{} // closed when more is granted, and made anew
}

func (c *credit) init() {
	c.granted = make(chan struct{})
}

// grant adds credit.
func (c *credit) grant(bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes = min(c.bytes+bytes, maxCredit)
	close(c.granted)
	c.granted = make(chan struct{})
}

// take takes credit for rows of the given size. If there is none, it returns false, and a channel that is
// closed when more is granted. A batch without rows needs no credit.
func (c *credit) take(bytes int) (ok bool, granted <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bytes <= 0 && bytes > 0 {
		return false, c.granted
	}
	c.bytes -= bytes
	return true, nil
}
