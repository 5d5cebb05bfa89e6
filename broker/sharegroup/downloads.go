package sharegroup

import (
	"time"

	"github.com/penstockio/penstock/broker/internal/store"
)

// readyAfter makes a partition ready when a download from tiered storage has ended. The caller holds the group's lock.
func (p *partition) readyAfter(downloaded <-chan struct{}) {
	if p.awaitsDownload {
		return
	}
	p.awaitsDownload = true

	go func() {
		select {
		case <-downloaded:
		case <-time.After(store.DownloadRetry):
		}

		p.group.mu.Lock()
		defer p.group.mu.Unlock()
		p.awaitsDownload = false
		if !p.isGone {
			p.group.ready.add(p)
		}
	}()
}
